#include "chaos/workload/workload.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "chaos/cluster/http_client.h"
#include "sim/clients/interactive/interactive_transaction.h"

namespace lockstep::chaos {
namespace {

using check::Level;
using check::Outcome;
using sim::Act;

constexpr std::array<std::pair<Act, unsigned>, 9> kActs{{{Act::write, 30},
                                                         {Act::cas, 15},
                                                         {Act::read, 30},
                                                         {Act::read_many, 8},
                                                         {Act::increment, 5},
                                                         {Act::transfer, 4},
                                                         {Act::read_bank, 4},
                                                         {Act::insert_random, 4},
                                                         {Act::transaction, 10}}};
constexpr std::array<std::pair<Level, unsigned>, 4> kLevelWeights{
    {{Level::none, 3}, {Level::weak, 3}, {Level::linearizable, 4}, {Level::strong, 1}}};

constexpr std::size_t kSendsMax = 4;  // of one request with a key

template <class T, std::size_t n>
T draw_weighted(Rng& rng, const std::array<std::pair<T, unsigned>, n>& weights) {
  const unsigned sum =
      std::accumulate(weights.begin(), weights.end(), 0u,
                      [](unsigned s, const auto& each) { return s + each.second; });
  std::uint64_t at = rng.below(sum);
  for (const auto& [value, weight] : weights) {
    if (at < weight) return value;
    at -= weight;
  }
  return weights.back().first;
}

api::Request post_transaction(std::string body) {
  return {.method = "POST",
          .target = "/db/execute?transaction&raft_index&timeout=1s",
          .headers = {{"content-type", "application/json"}},
          .body = std::move(body)};
}

// Clusters of containers are used again and again.
api::Request clearing_request() {
  return post_transaction(
      R"(["DROP TABLE IF EXISTS kv", "DROP TABLE IF EXISTS counter", "DROP TABLE IF EXISTS bank",
"DROP TABLE IF EXISTS noise", "DROP TABLE IF EXISTS kvlog", "DROP TABLE IF EXISTS la", "DROP TABLE IF EXISTS lb"])");
}

api::Request log_request() {
  return post_transaction(
      R"j(["CREATE TABLE IF NOT EXISTS kvlog(n INTEGER PRIMARY KEY, k INTEGER, v INTEGER)",
"CREATE TRIGGER IF NOT EXISTS kv_new AFTER INSERT ON kv BEGIN INSERT INTO kvlog(k, v) VALUES(NEW.k, NEW.v); END",
"CREATE TRIGGER IF NOT EXISTS kv_set AFTER UPDATE ON kv BEGIN INSERT INTO kvlog(k, v) VALUES(NEW.k, NEW.v); END"])j");
}

bool went_well(const sim::Answer& answer) {
  return answer.outcome == Outcome::ok &&
         std::ranges::all_of(answer.results, [](const auto& each) { return each.error.empty(); });
}

}  // namespace

Workload::Workload(const std::vector<Place>& places, Options options)
    : places_(places),
      options_(options),
      began_(std::chrono::steady_clock::now()),
      lives_(places.size()),
      preferred_(places.size()),
      last_seen_(options.keys + 1, 0) {}

std::int64_t Workload::now() const {
  return Duration(std::chrono::steady_clock::now() - began_).count();
}

bool Workload::set_up(Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  std::vector requests{sim::setup_request(), sim::transactions_request(), log_request()};
  // Only where it must be: an attempt that was given up may still drop the tables later.
  if (options_.used_before) requests.insert(requests.begin(), clearing_request());
  for (const api::Request& request : requests) {
    for (std::size_t attempt = 0;; ++attempt) {
      HttpClient client(places_[attempt % places_.size()]);
      const sim::Answer answer = sim::read_answer(client.ask(request, seconds(2)));
      set_up_at_ = answer.raft_index.value_or(set_up_at_);
      if (went_well(answer)) break;
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::sleep_for(milliseconds(20));
    }
  }
  const api::Request setting =
      json_request("POST", "/settings", R"({"concurrent_transactions":true})");
  while (options_.concurrent_transactions && !order(places_.front(), setting, seconds(2))) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(milliseconds(20));
  }
  return true;
}

void Workload::start() {
  ends_ = false;
  for (std::size_t i = 0; i < options_.clients; ++i) threads_.emplace_back([this, i] { live(i); });
}

void Workload::stop() {
  ends_ = true;
  for (std::thread& each : threads_) each.join();
  threads_.clear();
}

void Workload::live(std::size_t number) {
  Rng rng = Rng(options_.seed).derive("client", number);
  Clients clients(places_.begin(), places_.end());
  std::uint64_t process = number;
  const Duration think_max =
      options_.rate == 0 ? options_.think_max
                         : Duration(Duration(seconds(2)) * options_.clients / options_.rate);
  while (!ends_) {
    const auto began = std::chrono::steady_clock::now();
    const sim::Task task = draw(rng);
    if (perform(clients, task, process) == Outcome::info) process += lanes();
    const Duration pause(rng.below(static_cast<std::uint64_t>(think_max.count()) + 1));
    // At a given rate, to wait for the answer is a part of the pause.
    std::this_thread::sleep_until((options_.rate == 0 ? std::chrono::steady_clock::now() : began) +
                                  pause);
  }
}

sim::Task Workload::draw(Rng& rng) {
  sim::Task task;
  task.act = draw_weighted(rng, kActs);
  task.level = draw_weighted(rng, kLevelWeights);
  task.key = static_cast<std::int64_t>(rng.between(1, options_.keys));
  const std::size_t preferred = preferred_;
  const bool follows = rng.chance(1, 2) && preferred < places_.size();
  const std::size_t any = rng.below(places_.size());
  task.machine = follows ? preferred : any;
  if (options_.idle_limit && rng.chance(1, 12)) {
    task.act = rng.chance(1, 3) ? Act::interactive_bank : Act::interactive_lists;
    task.seed = rng.next();
  }
  const std::lock_guard lock(mutex_);
  if (task.act == Act::cas) {
    task.expected = last_seen_[static_cast<std::size_t>(task.key)];
    if (task.expected == 0) task.act = Act::write;
  }
  if (task.act == Act::transfer)
    task.key = static_cast<std::int64_t>(rng.between(1, sim::kAccounts));
  task.has_key = (task.act == Act::increment || task.act == Act::insert_random ||
                  sim::is_interactive(task.act)) &&
                 rng.chance(1, 2);
  task.value = ++record_.last_value;
  return task;
}

// As sim/clients/answer.h, whose nodes all listen at one port.
std::string Workload::answering_node(const sim::Exchange& exchange, std::size_t asked) const {
  const Place& place = places_[asked];
  for (const auto& [name, value] : exchange.response.headers) {
    if (name == "X-Rqlite-Served-By" && value != place.name + ":" + std::to_string(place.http_port))
      return "";
  }
  return place.name;
}

Workload::Reply Workload::send(Clients& clients, const sim::Task& task, bool unified) const {
  api::Request request = sim::make_request(task, options_.keys, options_.timeout, unified);
  // A node that goes through its log again shows the values of earlier runs to a stale read, as it
  // may; this run's record would take them for never written.
  if (options_.used_before && !request.target.starts_with("/db/execute"))
    request.target += "&min_index=" + std::to_string(set_up_at_);
  // A cluster of containers remembers the keys of the runs before.
  for (auto& [name, value] : request.headers)
    if (name == "idempotency-key")
      value += " of " + std::to_string(began_.time_since_epoch().count());
  const auto send_to = [&](std::size_t node) {
    Reply reply{clients[node % clients.size()].ask(request, options_.timeout), {}};
    reply.answer = sim::read_answer(reply.exchange);
    if (options_.disks_fill) sim::take_lack_of_room_for_failure(reply.answer);
    return reply;
  };
  Reply reply = send_to(task.machine);
  if (!task.has_key) return reply;
  // As if the answer had been lost: faults alone repeat too few requests that were carried out.
  if (reply.answer.outcome == Outcome::ok && task.value % 4 == 0) (void)send_to(task.machine + 1);
  for (std::size_t i = 1; i < kSendsMax && reply.answer.outcome == Outcome::info; ++i) {
    // That a repetition is refused says nothing of the first one.
    if (Reply again = send_to(task.machine + i); again.answer.outcome == Outcome::ok)
      reply = std::move(again);
  }
  return reply;
}

Outcome Workload::perform_interactive(Clients& clients, const sim::Task& task,
                                      std::uint64_t process) {
  sim::InteractiveTransaction transaction(
      task, {.nodes = places_.size(),
             .timeout = options_.timeout,
             .idle_limit = *options_.idle_limit,
             .was_disk_full = [this] { return options_.disks_fill; }});
  const std::int64_t called = now();
  while (const auto next = transaction.next()) {
    std::this_thread::sleep_for(next->pause);
    const Duration timeout = options_.disconnects ? next->timeout : options_.timeout;
    transaction.receive(clients[next->node].ask(next->request, timeout));
  }
  const std::int64_t returned = now();
  const sim::Answer& answer = transaction.answer();
  if (answer.outcome == Outcome::ok) ++answered_;
  const std::lock_guard lock(mutex_);
  transaction.add_to(record_, process, called, returned);
  const bool is_first_wrong = transaction.objection() && !impossible_;
  calls_.push_back(call_of({.task = task,
                            .exchange = {.fate = sim::Fate::answered, .response = {}},
                            .answer = answer,
                            .client = process,
                            .called = called,
                            .returned = returned,
                            .node = {}},
                           is_first_wrong));
  if (is_first_wrong) impossible_ = transaction.objection()->text;
  return answer.outcome;
}

Outcome Workload::perform(Clients& clients, const sim::Task& task, std::uint64_t process) {
  if (sim::is_interactive(task.act)) return perform_interactive(clients, task, process);
  const std::uint64_t life = lives_[task.machine];
  const std::int64_t called = now();
  auto [exchange, answer] = send(clients, task, process % 4 == 0);
  const std::int64_t returned = now();
  exchange.start = life;
  const bool one_life = lives_[task.machine] == life;
  const sim::Observed seen{.task = task,
                           .exchange = exchange,
                           .answer = answer,
                           .client = process,
                           .called = called,
                           .returned = returned,
                           .node = one_life ? answering_node(exchange, task.machine) : "",
                           .keys = options_.keys};
  if (answer.outcome == Outcome::ok) ++answered_;
  const std::lock_guard lock(mutex_);
  const auto wrong = sim::add_to_record(seen, record_);
  calls_.push_back(call_of(seen, wrong && !impossible_));
  if (wrong && !impossible_)
    impossible_ =
        std::string(sim::act_name(task.act)) + " at " + places_[task.machine].name + ": " + *wrong;
  if (wrong || answer.outcome != Outcome::ok) return answer.outcome;
  auto& last = last_seen_[task.act == Act::transfer ? 0 : static_cast<std::size_t>(task.key)];
  const bool swapped = task.act == Act::cas && answer.results.front().rows_affected == 1;
  if (task.act == Act::write || swapped) last = task.value;
  return answer.outcome;
}

bool Workload::insist(sim::Task task, Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  Clients clients(places_.begin(), places_.end());
  while (std::chrono::steady_clock::now() < deadline) {
    // A transaction of no number reads all lists.
    if (task.act != Act::transaction) task.value = ++record_.last_value;
    last_insisting_ += lanes();
    if (perform(clients, task, last_insisting_ - 1) == Outcome::ok) return true;
    std::this_thread::sleep_for(milliseconds(50));
  }
  return false;
}

std::optional<std::string> Workload::impossible() const {
  const std::lock_guard lock(mutex_);
  return impossible_;
}

}  // namespace lockstep::chaos
