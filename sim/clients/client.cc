#include "sim/clients/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/clients/full_disks.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sql/database.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRetryPauseMax = milliseconds(300);
constexpr Duration kBeat = milliseconds(100);    // of clients that ask in step
constexpr std::uint64_t kJitterMax = 5'000'000;  // ns
constexpr std::size_t kLongAnswer = 1u << 20;    // no answer here is as long

bool gathers(const api::WriteQueue::Options& queue) {
  return std::min({queue.capacity, queue.batch_size, queue.bytes_max, queue.batch_bytes_max}) > 1 &&
         queue.timeout > milliseconds(1);
}

template <std::size_t n>
std::size_t draw_weighted(Rng& rng, const std::array<unsigned, n>& weights) {
  std::uint64_t sum = 0;
  for (const unsigned weight : weights) sum += weight;
  std::uint64_t at = rng.below(sum);
  for (std::size_t i = 0; i < n; ++i) {
    if (at < weights[i]) return i;
    at -= weights[i];
  }
  return n - 1;
}

}  // namespace

// With others, answers of a second try would have to be told apart from those of the first.
bool can_have_key(Act act) {
  return act == Act::write || act == Act::cas || act == Act::increment || act == Act::transfer ||
         act == Act::insert_random || is_interactive(act);
}

void cancel_a_write(World& world, std::uint64_t choice) {
  const auto leader = world.leader();
  if (!leader) return;
  world.machine(*leader).as_step([&world, choice](node::Node& node) {
    const auto writes = node.writes();
    if (!writes.empty()) world.trace().causes().note(CauseKind::cancellation);
    if (!writes.empty() && node.cancel_write(writes[choice % writes.size()].id))
      world.trace().count(Sign::cancelled_write);
  });
}

void add_unanswered(const Task& task, std::uint64_t client, std::int64_t called, Record& record) {
  if (task.act != Act::write && task.act != Act::cas && task.act != Act::transaction) return;
  const Exchange exchange;
  const Answer answer;
  add_to_record({.task = task,
                 .exchange = exchange,
                 .answer = answer,
                 .client = client,
                 .called = called,
                 .returned = check::kOpen,
                 .node = {}},
                record);
}

Client::Client(World& world, Record& record, std::uint64_t number, ClientObserver* observer)
    : world_(world),
      record_(record),
      number_(number),
      observer_(observer),
      rng_(world.rng().derive("client", number)),
      process_(number),
      in_step_(world.rng().derive("clients in step").chance(1, 4)),
      home_(rng_.below(world.size())) {}

void Client::start(TimePoint until) {
  until_ = until;
  idle_ = false;
  think();
}

void Client::perform(Operation operation) {
  idle_ = false;
  given_ = std::move(operation);
  record_.last_value = std::max(record_.last_value, given_->task.value);
  invoke(given_->task, given_->unified);
}

void Client::think() {
  const auto most = static_cast<std::uint64_t>(world_.swarm().think_max.count());
  Duration pause(rng_.below(most + 1));
  // All ask within the same few milliseconds, at other nodes: what a round or an entry under way
  // still has to tell then, nobody learns who asks once in a while.
  if (in_step_) {
    const TimePoint next = world_.now() + pause;
    pause += kBeat - next.time_since_epoch() % kBeat + Duration(rng_.below(kJitterMax));
  }
  if (world_.now() + pause >= until_) {
    idle_ = true;
    return;
  }
  world_.queue().after(pause, [this] { act(); });
}

// Often the node that leads, or one that does not know yet that it was deposed: that is where stale
// answers come from.
std::size_t Client::draw_machine() {
  const std::uint64_t style = rng_.below(10);
  const std::size_t any = rng_.below(world_.size());
  const auto leader = world_.leader();
  const auto deposed = world_.deposed_leader();
  if (style % 2 == 0 && deposed) return *deposed;
  if (style < 3) return home_;
  if (style < 5 && leader) return *leader;
  return any;
}

Task Client::draw_task() {
  Task task;
  task.act = static_cast<Act>(draw_weighted(rng_, world_.swarm().acts));
  task.level = static_cast<check::Level>(draw_weighted(rng_, world_.swarm().levels));
  task.key = static_cast<std::int64_t>(rng_.between(1, world_.swarm().keys));
  task.machine = draw_machine();
  if (task.act == Act::cas) {
    const auto seen = last_seen_.find(task.key);
    if (seen == last_seen_.end()) task.act = Act::write;
    if (seen != last_seen_.end()) task.expected = seen->second;
  }
  if (task.act == Act::transfer) task.key = static_cast<std::int64_t>(rng_.between(1, kAccounts));
  task.value = ++record_.last_value;
  task.seed = rng_.next();
  // Every fourth wants to read its own writes, wherever it asks.
  if (task.value % 4 == 0) task.min_index = newest_index_;
  const std::size_t bytes = world_.swarm().long_write_bytes;
  if (bytes > 0 && rng_.chance(1, 20)) task.bytes = bytes;
  // The checkers of these clients need each retry to find its key, so they send none that could
  // expire.
  task.has_key = can_have_key(task.act) && rng_.chance(1, 3) &&
                 !(world_.swarm().expires_keys && excluded("short key retention with retries"));
  const bool may_be_slow = task.act == Act::transfer || task.act == Act::insert_random;
  if (may_be_slow && rng_.chance(world_.swarm().slow_writes_per_100, 100)) {
    task.rounds = rng_.between(50, 400);
    if (rng_.chance(1, 4)) task.db_timeout = milliseconds(rng_.between(1, 100));
  }
  task.by_backup = task.act == Act::read_bank && rng_.chance(1, 4);
  if (task.act == Act::read_many && task.value % 5 == 0) {
    task.by_backup = true;
    task.min_index = 0;
    // What a backup promises, unless it asks for any state.
    if (task.level != check::Level::none) task.level = check::Level::linearizable;
  }
  if (is_read(task.act) && !task.by_backup && task.level == check::Level::none &&
      task.value % 3 == 0) {
    constexpr std::array kBounds = {100, 500, 2'000};
    task.freshness =
        milliseconds(kBounds[static_cast<std::size_t>(task.value / 3) % kBounds.size()]);
    task.strict = task.value % 2 == 0;
  }
  return task;
}

void Client::act() {
  const Task task = draw_task();
  const bool unified = rng_.chance(1, 4);
  if (task.rounds > 0 && rng_.chance(1, 5)) cancel_a_write_soon();
  invoke(task, unified);
}

void Client::invoke(const Task& task, bool unified) {
  if (observer_ != nullptr) observer_->invoked(task, unified);
  if (is_interactive(task.act)) return begin_interactive(task);
  send({.task = task,
        .request = make_request(task, world_.swarm().keys, world_.swarm().client_timeout, unified),
        .called = world_.now().time_since_epoch().count()});
}

void Client::cancel_a_write_soon() {
  const auto span = static_cast<std::uint64_t>(world_.swarm().lanes.statement_pause_max.count());
  const Duration delay(rng_.below(3 * span));
  world_.queue().after(delay, [this, choice = rng_.next()] {
    if (observer_ != nullptr) observer_->cancels(choice);
    cancel_a_write(world_, choice);
  });
}

void Client::add_request_in_flight(Record& record) const {
  if (in_flight_) add_unanswered(in_flight_->task, process_, in_flight_->called, record);
  if (interactive_) add_interactive(record);
}

void Client::send(Call call) {
  in_flight_ = InFlight{call.task, call.called};
  const std::size_t machine = call.task.machine;
  if (is_read(call.task.act))
    call.asked = world_.standing().ask(
        world_.now(), world_.machine(machine),
        {.weak = call.task.level == check::Level::weak,
         .freshness = call.task.freshness,
         .strict = call.task.strict,
         .may_be_long = world_.swarm().node.database.whole_bytes < kLongAnswer});
  call.began = {world_.now(), LogIndex{world_.raft_oracle().committed().size()}};
  if (!setup_by_) setup_by_ = call.began.committed;
  call.starts = world_.starts();
  call.applied = call.began.committed;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).running())
      call.applied = std::min(call.applied, world_.machine(i).node().applied());
  if (world_.trace().enabled()) trace_invoke(world_.trace(), process_, call.task);
  if (observer_ != nullptr) observer_->sent_request();
  api::Request request = call.request;
  world_.clients().send(machine, std::move(request), world_.swarm().client_timeout,
                        [this, call = std::move(call)](const Exchange& exchange) mutable {
                          answered(std::move(call), exchange);
                        });
}

std::optional<Operation::Retry> Client::next_retry(const Call& call) {
  const bool may_retry = call.task.has_key && call.may_have_happened;
  if (given_) {
    if (!may_retry || given_->retries.empty()) return std::nullopt;
    const Operation::Retry retry = given_->retries.front();
    given_->retries.erase(given_->retries.begin());
    return retry;
  }
  const Duration pause(rng_.below(static_cast<std::uint64_t>(kRetryPauseMax.count())));
  if (!may_retry || world_.now() + pause >= until_) return std::nullopt;
  return Operation::Retry{draw_machine(), pause};
}

void Client::answered(Call call, const Exchange& exchange) {
  Answer answer = read_answer(exchange);
  if (may_have_met_full_disk(world_, TimePoint(Duration(call.called))))
    take_lack_of_room_for_failure(answer);
  if (call.task.db_timeout > Duration::zero()) take_db_timeout_for_failure(answer);
  // What is refused now may have been carried out when it was sent before.
  if (call.may_have_happened && answer.outcome == check::Outcome::fail)
    answer.outcome = check::Outcome::info;
  call.may_have_happened = answer.outcome == check::Outcome::info;
  if (const auto retry = next_retry(call)) {
    call.task.machine = retry->machine;
    if (observer_ != nullptr) observer_->retries(call.task, retry->pause);
    world_.queue().after(retry->pause,
                         [this, call = std::move(call)]() mutable { send(std::move(call)); });
    return;
  }
  judge_commit(call, answer);
  take_down(call, exchange, answer);
  keep_read(call, exchange, answer);
  judge_round(call, exchange, answer);
  judge_standing(call, exchange, answer);
  const bool is_kept = call.task.has_key && answer.outcome == check::Outcome::ok;
  if (given_) {
    if (is_kept && given_->reuse_key_on) abuse_key(call.task, *given_->reuse_key_on);
    idle_ = true;
    return;
  }
  if (is_kept && call.task.value % 4 == 0) abuse_key(call.task, draw_machine());
  // A row of queued writes at one node: else a batch would hardly ever have three.
  const bool goes_on = call.task.act == Act::queue && answer.outcome == check::Outcome::ok &&
                       gathers(world_.swarm().write_queue) && world_.now() < until_;
  if (goes_on && rng_.chance(3, 4)) {
    // Odd ones are not waited for.
    call.task.value = record_.last_value =
        (record_.last_value + static_cast<std::int64_t>(rng_.between(1, 14))) | 1;
    return invoke(call.task, false);
  }
  think();
}

void Client::keep_read(const Call& call, const Exchange& exchange, const Answer& answer) {
  const Task& task = call.task;
  if (task.act != Act::any || answer.outcome != check::Outcome::ok) return;
  if (answer.raft_index && !call.request.target.starts_with("/db/query")) return;
  // A node that starts goes back to its last durable point.
  record_.reads.push_back({.answer = {any_request(task.seed, seconds(1)), exchange.response.body},
                           .first = call.starts == world_.starts() ? call.applied : LogIndex{},
                           .last = LogIndex{world_.raft_oracle().committed().size()}});
}

// An early acknowledgement would also break other invariants, but only later and less clearly.
void Client::judge_commit(const Call& call, const Answer& answer) {
  if (answer.outcome != check::Outcome::ok || !answer.raft_index ||
      !world_.swarm().asks_for_grounds)
    return;
  const std::uint64_t committed = world_.raft_oracle().committed().size();
  world_.violations().judged("write acknowledged before commit");
  if (*answer.raft_index <= committed) return;
  world_.violations().report(world_.now(), "write acknowledged before commit",
                             fmt::format("{} reported success for operation '{}' at log index {}, "
                                         "but the highest commit index on any node is {}",
                                         world_.machine(call.task.machine).name(),
                                         act_name(call.task.act), *answer.raft_index, committed));
}

void Client::judge_round(const Call& call, const Exchange& exchange, const Answer& answer) {
  const Machine& machine = world_.machine(call.task.machine);
  const bool reads = is_read(call.task.act) || call.task.act == Act::transaction;
  const bool by_round = reads && call.task.level == check::Level::linearizable &&
                        answer.outcome == check::Outcome::ok && !answer.raft_index;
  const bool by_this_process = machine.running() && machine.starts() == exchange.start &&
                               !answering_node(exchange, machine.name()).empty();
  if (by_round && by_this_process && world_.swarm().asks_for_grounds)
    world_.read_oracle().judge(world_.now(), machine.number(), call.began,
                               machine.node().applied());
}

// A read that was answered from the state of the node that was asked, without a round or an entry.
void Client::judge_standing(const Call& call, const Exchange& exchange, const Answer& answer) {
  const Machine& machine = world_.machine(call.task.machine);
  const bool own_state = is_read(call.task.act) && call.task.level <= check::Level::weak &&
                         !call.task.by_backup && answer.outcome == check::Outcome::ok &&
                         !answer.raft_index && !answering_node(exchange, machine.name()).empty();
  if (!own_state) return;
  const bool lives = machine.running() && machine.starts() == exchange.start;
  if (lives && machine.node().applied().value < call.task.min_index)
    world_.violations().report(
        world_.now(), "read served by a stale node",
        fmt::format("{} served a read with min_index={} at applied index {}", machine.name(),
                    call.task.min_index, machine.node().applied().value));
  world_.violations().judged("read served by a stale node");
  if (const auto why = world_.standing().objection(machine, call.asked))
    world_.violations().report(
        world_.now(), "read served by a stale node",
        fmt::format("operation '{}' on {}, sent at {} s: {}", act_name(call.task.act),
                    machine.name(), seconds_text(call.asked.at), *why));
}

// A key belongs to the request that it came with. Another one is not carried out, whoever is asked.
void Client::abuse_key(const Task& task, std::size_t machine) {
  if (observer_ != nullptr) {
    observer_->reuses_key(task, machine);
    observer_->sent_request();
  }
  const Act act = task.act == Act::increment ? Act::insert_random : Act::increment;
  const Task other{.act = act, .value = task.value, .has_key = true};
  const Duration timeout = world_.swarm().client_timeout;
  world_.clients().send(
      machine, make_request(other, world_.swarm().keys, timeout, false), timeout,
      [this, op = task.value](const Exchange& exchange) {
        const Answer answer = read_answer(exchange);
        if (exchange.fate != Fate::answered) return;
        world_.violations().judged("idempotency key conflict mishandled");
        if (answer.outcome == check::Outcome::ok)
          world_.violations().report(
              world_.now(), "idempotency key conflict mishandled",
              fmt::format("a different request reused the idempotency key of the acknowledged "
                          "write op {}: expected HTTP 422, got HTTP 200 {}",
                          op, exchange.response.body));
      });
}

void Client::take_down(const Call& call, const Exchange& exchange, const Answer& answer) {
  const Task& task = call.task;
  Trace& trace = world_.trace();
  trace.add("outcome", number_, static_cast<std::uint64_t>(answer.outcome));
  const Observed seen{
      .task = task,
      .exchange = exchange,
      .answer = answer,
      .client = process_,
      .called = call.called,
      .returned = world_.now().time_since_epoch().count(),
      .node = answering_node(exchange, world_.machine(task.machine).name()),
      .keys = world_.swarm().keys,
      // A node that starts goes back to its last durable point.
      .may_precede_setup = call.applied < setup_by_ || call.starts != world_.starts()};
  if (trace.enabled()) trace_completion(trace, seen);
  world_.violations().judged("unexpected response");
  if (exchange.fate == Fate::answered && exchange.response.status == 422)
    world_.violations().report(
        world_.now(), "unexpected response",
        "a request that reused no idempotency key got HTTP 422: " + exchange.response.body);
  in_flight_.reset();
  if (const auto wrong = add_to_record(seen, record_)) {
    in_flight_ = InFlight{task, call.called};  // It was not recorded, and may have taken effect.
    world_.violations().report(world_.now(), "unexpected response",
                               fmt::format("operation '{}' on {}: {}", act_name(task.act),
                                           world_.machine(task.machine).name(), *wrong));
  }
  if (answer.outcome == check::Outcome::info) process_ += kProcessStride;
  if (answer.outcome != check::Outcome::ok) return;
  newest_index_ = std::max(newest_index_, answer.raft_index.value_or(0));
  if (task.act == Act::write) last_seen_[task.key] = task.value;
  const bool swapped = task.act == Act::cas && answer.results.front().rows_affected == 1;
  if (swapped) last_seen_[task.key] = task.value;
  if (task.act == Act::read && !answer.results.front().rows.empty()) {
    const auto value = to_integer(answer.results.front().rows.front().at(0));
    if (value) last_seen_[task.key] = *value;
  }
}

}  // namespace lockstep::sim
