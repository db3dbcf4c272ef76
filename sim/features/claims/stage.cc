#include "sim/features/claims/stage.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::claims {
namespace {

constexpr std::size_t kActors = 3;
constexpr int kRivalTransactionsMax = 6;
constexpr Duration kStageRequestTimeout = seconds(10);
// A cancellation, or the leader's next look at its limits, takes less than this.
constexpr Duration kEndingTime = milliseconds(60);
constexpr int kPreludeWrites = 5;
constexpr Duration kPreludeInterval = milliseconds(6);

// The read after the write makes the node commit in a later step, which has no statement.
api::Request keyed_pipeline_of(const Transaction& write) {
  api::Request request = http_request(
      "POST", "/v3/pipeline",
      fmt::format(R"({{"requests":[{{"type":"execute","stmt":{{"sql":"{}"}}}},)"
                  R"({{"type":"execute","stmt":{{"sql":"SELECT 1"}}}},{{"type":"close"}}]}})",
                  write.text()));
  request.headers.emplace_back("idempotency-key", fmt::format("write-{}", write.number));
  return request;
}

bool is_successful_pipeline(const Exchange& exchange) {
  return exchange.fate == Fate::answered && exchange.response.status == 200 &&
         JsonCheck(exchange.response.body).at("/results/0/type") == "ok";
}

}  // namespace

Stage::Stage(World& world) : world_(world), rng_(world.rng().derive("stage of claims")) {
  for (std::size_t i = 0; i < kActors; ++i) actors_.emplace_back(world, rng_.derive("actor", i));
  world.on_new_leader.listen([this](std::size_t machine) {
    if (rounds_.empty()) return;
    round().election = std::min(round().election, world_.now());
    round().next_clock_ms =
        std::min(round().next_clock_ms, world_.machine(machine).clock().wall().unix_ms);
  });
}

const Round& Stage::begin(Scene scene) {
  if (world_.trace().enabled())
    world_.trace().emit(EventKind::client, "scene", Trace::kCluster, {{"text", scene.name}});
  rounds_.push_back({.scene = std::move(scene), .first_transaction = ledger_.size()});
  first_leader_ = world_.leader().value();
  if (round().scene.prelude != Scene::Prelude::none) play_prelude();
  if (!round().scene.rivals_await_cue) start_rivals();
  actors_.front().start(draw_options(), [this] { run_lead(); });
  return round();
}

bool Stage::is_over() {
  return std::ranges::all_of(actors_, [](Actor& each) { return each.thread().is_idle(); }) &&
         world_.now() > round().quiet;
}

Transaction& Stage::add(Transaction transaction, std::size_t cell) {
  transaction.number = ledger_.size();
  transaction.cell = cell;
  transaction.is_promised = round().scene.is_promised;
  return ledger_.emplace_back(std::move(transaction));
}

void Stage::later(Duration delay, std::function<void()> event) {
  round().quiet = std::max(round().quiet, world_.now() + delay);
  world_.queue().after(delay, std::move(event));
}

// A client prefers the leader if it has that node's address, unless it has the option
// prefers_first.
client::ClusterOptions Stage::draw_options() {
  const bool uses_follower = round().scene.uses_follower;
  client::ClusterOptions options{.hosts = {},
                                 .own_commit = rng_.chance(1, 4),
                                 .prefers_first = uses_follower && rng_.chance(1, 2)};
  const auto add_address = [&](std::size_t node) {
    options.hosts.push_back({world_.machine(node).name(), real_client::kHttpPort});
  };
  const std::size_t first = rng_.below(world_.size());
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const std::size_t node = (first + i) % world_.size();
    if (node != first_leader_ || !uses_follower) add_address(node);
    // The leader itself then gets the claim.
    if (options.prefers_first && options.hosts.size() == 1) add_address(first_leader_);
  }
  return options;
}

void Stage::run_lead() {
  Actor& lead = actors_.front();
  const Scene& scene = round().scene;
  lead.thread().sleep(scene.prelude == Scene::Prelude::none
                          ? draw_between(rng_, {}, milliseconds(30))
                          : kPreludeWrites * kPreludeInterval);
  for (std::size_t i = 0; i < scene.program.size(); ++i) {
    Transaction& transaction = add(scene.program[i], 0);
    lead.run(round(), transaction, [&](std::size_t call) {
      lead.thread().sleep(draw_between(rng_, {}, milliseconds(2)));
      if (i != scene.cued_transaction) return;
      if (call == scene.cued_call) give_cue(transaction);
      if (call + 1 != scene.cued_call || !scene.is_suspended_first) return;
      send_write(first_leader_);
      lead.thread().sleep(world_.swarm().node.streams.idle_timeout + 2 * kEndingTime);
    });
  }
}

void Stage::run_rival(std::size_t number) {
  Actor& rival = actors_[number];
  const Duration pause_max = round().scene.rival_pause_max;
  for (int i = 0; i < kRivalTransactionsMax; ++i) {
    rival.run(round(), add(draw_ledger_transaction(rng_), number), [&](std::size_t call) {
      rival.thread().sleep(draw_between(rng_, {}, call == 0 ? milliseconds(20) : pause_max));
    });
    if (actors_.front().thread().is_idle()) return;
  }
}

void Stage::give_cue(Transaction& transaction) {
  Actor& lead = actors_.front();
  const Scene& scene = round().scene;
  if (scene.ending != Scene::Ending::none && transaction.locked != kNever)
    end_on_server(transaction);
  round().cue = world_.now();
  for (const Strike& strike : scene.strikes)
    later(strike.delay, [this, strike, node = transaction.node] { inject(strike, node); });
  for (const Duration delay : scene.writes)
    later(delay, [this] {
      const std::size_t node =
          rng_.chance(3, 4) ? world_.leader().value_or(0) : rng_.below(world_.size());
      send_write(node, rng_.chance(1, 2) ? Route::execute : Route::keyed_pipeline);
    });
  if (scene.rivals_await_cue) later({}, [this] { start_rivals(); });
  lead.thread().sleep(scene.pause);
  lead.network().arm(scene.mishap);
  if (scene.is_interrupted)
    lead.thread().interrupt_after(draw_between(rng_, {}, seconds(1)),
                                  real_client::ClientThread::Interruption::stop);
}

void Stage::end_on_server(Transaction& transaction) {
  real_client::ClientThread& thread = actors_.front().thread();
  if (round().scene.ending == Scene::Ending::cancellation) {
    cancel(transaction);
    return thread.sleep(kEndingTime);
  }
  thread.sleep(world_.swarm().node.streams.total_timeout + kEndingTime);
  if (const auto term = leading_term(world_)) transaction.ending = {world_.now(), *term};
  thread.sleep(milliseconds(1));
}

// The operator finds the transaction by the text of its last statement.
void Stage::cancel(Transaction& transaction) {
  auto cancelled = [this, &transaction](const Exchange& exchange) {
    const std::optional<Term> term = leading_term(world_);
    if (term && exchange.fate == Fate::answered && exchange.response.status == 200)
      transaction.ending = {world_.now(), *term};
  };
  auto listed = [this, &transaction, cancelled](const Exchange& exchange) {
    if (exchange.fate != Fate::answered || exchange.response.status != 200) return;
    const JsonCheck list(exchange.response.body);
    if (!list.at("/statements/0/sql")
             .contains(fmt::format("{}{} ", kLedgerTag, transaction.number)))
      return;
    world_.clients().send(first_leader_,
                          http_request("DELETE", "/statements/" + list.at("/statements/0/id")),
                          kStageRequestTimeout, cancelled);
  };
  world_.clients().send(first_leader_, http_request("GET", "/statements"), kStageRequestTimeout,
                        listed);
}

void Stage::play_prelude() {
  round().has_node_fault = true;
  if (round().scene.prelude == Scene::Prelude::isolated_leader) {
    cut_off(first_leader_, draw_between(rng_, milliseconds(100), seconds(3)));
  } else {
    const Duration length = draw_between(rng_, milliseconds(60), milliseconds(140));
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (i != first_leader_) world_.machine(i).stall(env::LaneKind::log, length);
  }
  for (int i = 0; i < kPreludeWrites; ++i)
    later(i * kPreludeInterval, [this] { send_write(first_leader_); });
}

void Stage::start_rivals() {
  for (std::size_t i = 1; i <= round().scene.rivals; ++i)
    actors_.at(i).start(draw_options(), [this, i] { run_rival(i); });
}

void Stage::note_strike(const Strike& strike, std::size_t node) {
  const bool may_end_term = node == world_.leader() || round().has_node_fault;
  round().has_node_fault = true;
  for (Transaction& each : ledger_ | std::views::drop(round().first_transaction)) {
    if (each.ended.time != kNever) continue;
    each.has_met_node_fault |= may_end_term || node == each.node;
    each.has_outlived_node |= strike.kind == Strike::Kind::kill && node == each.node &&
                              each.locked != kNever && each.commit_called.time == kNever;
  }
}

void Stage::inject(const Strike& strike, std::size_t own_node) {
  using enum Strike::Kind;
  const std::size_t node = strike.target == Strike::Target::own_node ? own_node
                           : strike.target == Strike::Target::leader
                               ? world_.leader().value_or(first_leader_)
                               : rng_.below(world_.size());
  note_strike(strike, node);
  round().quiet = std::max(round().quiet, world_.now() + strike.length);
  if (strike.kind == kill && !round().kill)
    round().kill = {node, world_.now(), world_.now() + strike.length,
                    node == world_.leader() ? leading_term(world_) : std::nullopt};
  if (strike.kind == kill || strike.kind == power_loss)
    return world_.crash(node, {.power = strike.kind == power_loss}, strike.length);
  if (strike.kind != isolate) world_.pause(node, strike.length);
  // A node that resumes must not learn at once what it has missed.
  if (strike.kind != freeze) cut_off(node, strike.length + milliseconds(100));
}

void Stage::cut_off(std::size_t node, Duration length) {
  world_.network().split(std::uint64_t{1} << node);
  later(length, [this] { world_.network().heal(true); });
}

void Stage::send_write(std::size_t node, Route route) {
  Transaction& write = add({.form = Transaction::Form::single_write, .operations = {{}}}, 0);
  write.began = write.commit_called = instant_of(world_);
  if (!world_.deposed_leader()) write.first_term = leading_term(world_);
  const bool is_pipeline = route == Route::keyed_pipeline;
  write.is_one_step = !is_pipeline;
  auto done = [this, &write, is_pipeline](const Exchange& exchange) {
    if (is_pipeline ? !is_successful_pipeline(exchange)
                    : read_answer(exchange).outcome != check::Outcome::ok)
      return;
    write.ended = instant_of(world_);
    write.end = Transaction::End::committed;
  };
  world_.clients().send(node,
                        is_pipeline
                            ? keyed_pipeline_of(write)
                            : http_request("POST", "/db/execute", "[\"" + write.text() + "\"]"),
                        kStageRequestTimeout, done);
}

}  // namespace lockstep::sim::claims
