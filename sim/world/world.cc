#include "sim/world/world.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/life_oracle.h"
#include "sim/world/feature.h"

namespace lockstep::sim {
namespace {

// A wait that needs more is a loop of its own making, and is reported as one.
constexpr std::uint64_t kEventsMax = 20'000'000;

std::string machine_name(std::size_t number) {
  return "n" + std::to_string(number + 1);
}

std::optional<Moment> moment_of(const wire::Frame& frame) {
  if (std::holds_alternative<wire::SettleRequest>(frame.body)) return Moment::settle;
  const auto* message = std::get_if<raft::Message>(&frame.body);
  if (message != nullptr && std::holds_alternative<raft::TimeoutNow>(message->body))
    return Moment::transfer;
  return std::nullopt;
}

}  // namespace

World::World(std::uint64_t seed, Swarm swarm, Trace::Sink events)
    : swarm_(std::move(swarm)),
      rng_(seed),
      late_frames_(rng_.derive("late frames")),
      network_(queue_, trace_, rng_.derive("network"), swarm_.network),
      wire_oracle_(violations_, swarm_.machines()),
      standing_(violations_, swarm_.machines(), 3 * swarm_.node.raft.election_timeout) {
  trace_.set_sink(std::move(events));
  trace_.add("seed", seed);
  life_oracle_ = std::make_shared<LifeOracle>(violations_, queue_, trace_, swarm_.life);
  std::vector<std::string> names;
  for (std::size_t i = 0; i < swarm_.machines(); ++i) {
    names.push_back(machine_name(i));
    add_machine(i);
  }
  lives_.resize(machines_.size());
  if (swarm_.draws(Fault::trade_address) || swarm_.discovery.foreign)
    neighbours_ =
        std::make_unique<Neighbours>(Neighbours::Around{queue_, trace_, network_, violations_},
                                     swarm_, rng_.derive("neighbours"), machines_.size());
  if (swarm_.discovery.mode != DiscoveryMode::none)
    discovery_ = std::make_unique<SimDiscovery>(*this, neighbours_.get());
  read_oracle_ = std::make_unique<ReadOracle>(violations_, names);
  raft_oracle_ = std::make_unique<RaftOracle>(violations_, names);
  hash_oracle_ = std::make_unique<HashOracle>(violations_, names);
  clients_ = std::make_unique<ClientLink>(queue_, trace_, violations_, machines_,
                                          rng_.derive("client link"), client_options());
  network_.on_deliver(
      [this](std::size_t from, std::size_t to, std::string frame, std::uint64_t number) {
        if ((from < size()) != (to < size())) trace_.count(Sign::crossed_frame);
        if (from < size() && to >= size()) trace_.causes().note(CauseKind::lost_message, {from});
        if (to >= size()) return neighbours_->receive(to, std::move(frame), number);
        if (machines_[to]->running() && std::exchange(lives_[to].moved, false))
          trace_.count(Sign::moved);
        if (from < size()) life_oracle_->delivered(*machines_[to], *machines_[from]);
        read_oracle_->arrived(now(), from, to, number);
        machines_[to]->receive(std::move(frame), number);
      });
  network_.watch([this](std::size_t from, std::string_view frame) {
    if (from < size()) watch_frame(from, frame);
  });
  for (const Feature& feature : all_features())
    if (feature.attach != nullptr) feature.attach(*this);
}

ClientLink::Options World::client_options() const {
  return {.loss_per_10k = swarm_.client_loss_per_10k,
          .late_per_10k = swarm_.client_loss_per_10k / 2};
}

void World::watch_frame(std::size_t from, std::string_view bytes) {
  on_frame.emit(bytes);
  Machine& machine = *machines_[from];
  if (!swarm_.keeps_history || (machine.running() && !is_of_this_cluster(machine))) return;
  const auto frame = wire::decode_frame(bytes);
  const Promise promise = wire_oracle_.sent(now(), from, frame);
  if (frame) upgrades_.oracle().sent(now(), machine, *frame);
  if (promise == Promise::vote) wire_oracle_.voted(now(), from, machine.node().core());
  if (swarm_.asks_for_grounds && frame && machine.running())
    read_oracle_->sent(now(), from, network_.frames_sent(), *frame);
  if (frame && machine.running() && std::holds_alternative<wire::ImageAsk>(frame->body))
    life_oracle_->asks_for_snapshot(machine);
  if (frame) on_sent.emit(machine, *frame, promise);
  if (strangers_until_ > now()) repeat_as_stranger(bytes);
  if (const auto moment = frame ? moment_of(*frame) : std::nullopt)
    for (const auto& peer : machines_)
      if (peer->name() == frame->to.value) trace_.reach(*moment, from, peer->number());
  if (promise == Promise::none) return;
  keep_for_late(*frame, bytes);
  on_promise.emit(from, promise);
}

World::~World() = default;

void World::add_machine(std::size_t number) {
  Rng rng = rng_.derive("machine", number);
  Rng clocks = rng_.derive("clock", number);
  const auto span = static_cast<std::uint64_t>(swarm_.drift_ppm_max);
  const auto drift = static_cast<std::int64_t>(clocks.below(2 * span + 1)) - swarm_.drift_ppm_max;
  const auto start = static_cast<std::int64_t>(clocks.between(1, 100'000));
  const auto wall = static_cast<std::int64_t>(clocks.below(20'000));
  Machine::Options options{.number = number,
                           .name = machine_name(number),
                           .clock = {.start = seconds(start),
                                     .wall_start = {1'700'000'000'000 + wall},
                                     .drift_ppm = drift},
                           .disk_speed = swarm_.disk_speed,
                           .lanes = swarm_.lanes,
                           .turns = {},
                           .answer_piece_bytes = swarm_.answer_piece_bytes,
                           .staged_piece_bytes = swarm_.staged_piece_bytes,
                           .write_queue = swarm_.write_queue,
                           .scarcity = swarm_.scarcity,
                           .http_address = swarm_.http_address(number),
                           .life = swarm_.life,
                           .watcher = swarm_.keeps_history ? life_oracle_.get() : nullptr};
  machines_.push_back(
      std::make_unique<Machine>(queue_, trace_, network_, *this, rng, std::move(options),
                                [this, number](std::uint64_t start_number) {
                                  return observed(number, node_options(number, start_number));
                                }));
  machines_.back()->disk().garble_overwrites(swarm_.garbles_overwrites);
  network_.add_machine(machines_.back()->raft_address());
}

node::NodeOptions World::node_options(std::size_t number, std::uint64_t start) const {
  node::NodeOptions options = node_limits_;
  const std::string name = machine_name(number);
  options.self = NodeId{name};
  options.raft_addr = machines_[number]->raft_address();
  options.api_addr = "http://" + swarm_.http_address(number);
  options.versions = upgrades_.binary_of(number);
  options.voter = number < swarm_.nodes;
  if (number < lives_.size()) options.recover_members = lives_[number].recover_members;
  if (swarm_.expect && options.voter) options.expect.members = swarm_.nodes;
  // The first one founds the cluster; should it be removed, it joins like the others. (Whom it was
  // asked to remove before anything was durable, a power loss has made the founder again.)
  // Without a join list, a first node that was removed would bootstrap a second cluster.
  const bool told = number < lives_.size() && lives_[number].told_to_join && !cluster_.is_nil() &&
                    excluded("rejoining without a join list");
  const bool joins = number > 0 || swarm_.expect || told ||
                     (moved_ && !cluster_.is_nil() && excluded("outdated join lists"));
  if (joins) {
    const std::size_t end = options.expect.members > 0 ? swarm_.nodes : machines_.size();
    for (std::size_t i = 0; i < end; ++i) {
      if (i != number) options.join.push_back(machines_[i]->raft_address());
    }
  }
  if (discovery_) discovery_->configure(number, options);
  Rng seeds = rng_.derive("node " + name, start);
  options.seed = seeds.next();
  options.log.seed = seeds.next();
  options.database.seed = seeds.next();
  options.new_cluster.high = seeds.next();
  options.new_cluster.low = seeds.next();
  // Once the cluster has settled on that, the flag is to decide nothing.
  if (swarm_.asks_for_grounds && !cluster_.is_nil() && seeds.chance(1, 2))
    options.database.foreign_keys = !options.database.foreign_keys;
  if (on_start) on_start(number, options);
  return options;
}

// An empty machine in a member's place may found a cluster of its own, which is none of this one's
// business. The cluster is the one of which something was committed first.
bool World::is_of_this_cluster(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const ClusterId its = core.membership().cluster;
  if (cluster_.is_nil() && core.commit() > LogIndex{}) cluster_ = its;
  const bool own = its.is_nil() || cluster_.is_nil() || its == cluster_ || recovery_allowed_;
  return own || !excluded("checks of an accidental second cluster");
}

void World::after_step(Machine& machine) {
  if (!swarm_.keeps_history) return;
  const std::size_t number = machine.number();
  on_step.emit(machine);
  life_oracle_->after_step(machine);
  standing_.after_step(queue_.now(), machine);
  read_oracle_->after_step(now(), number, machine.node().core());
  upgrades_.after_step(machine);
  // A forced recovery gives the cluster another ID.
  if (discovery_ && (!recovery_allowed_ || !excluded("discovery checks after a forced recovery")))
    discovery_->check(machine);
  if (!is_of_this_cluster(machine)) return;
  upgrades_.oracle().after_step(now(), machine);
  check_fallen(machine.node().core());
  if (!lives_[number].is_member && !machine.node().core().membership().members.empty()) {
    lives_[number].is_member = true;
    on_admitted.emit(number);
  }
  const raft::Core& core = machine.node().core();
  if (core.durable_index() > LogIndex{} && !core.is_fenced()) lives_[number].holds_members = true;
  raft_oracle_->after_step(queue_.now(), number, machine.node());
  wire_oracle_.after_step(queue_.now(), number, machine.node().core());
  if (swarm_.asks_for_grounds) standing_.check_leader(now(), machine);
  observe_hash(machine);
  on_member_step.emit(machine);
  resume_oracles(machine);
  if (raft_oracle_->leaders().size() == leaders_seen_) return;
  leaders_seen_ = raft_oracle_->leaders().size();
  wire_oracle_.elected(queue_.now(), number, NodeId{machine.name()}, machine.node().core());
  trace_.add("leader", number, machine.node().core().term().value);
  on_new_leader.emit(number);
}

void World::log_written(Machine& machine, std::string_view bytes) {
  std::vector<raft::Position> entries;
  if (!swarm_.keeps_history)
    wire_oracle_.stored(queue_.now(), bytes);
  else if (!machine.running() || is_of_this_cluster(machine))
    entries = wire_oracle_.stored(queue_.now(), bytes);
  on_log_batch.emit(machine, bytes, entries);
  if (swarm_.draws(Fault::bit_rot) || swarm_.kind() == SeedKind::drill)
    check_mending(machine, bytes);
  on_log_write.emit(machine.number());
}

bool World::run_until(const std::function<bool()>& enough, Duration bound) {
  violations_.judged("event livelock");
  const TimePoint end = queue_.now() + bound;
  const std::uint64_t events_before = queue_.events_run();
  while (!enough()) {
    if (violations_.any()) return false;
    if (queue_.next_time() > end) {
      queue_.advance(end);
      trace_.set_time(end);
      return enough();
    }
    trace_.set_time(queue_.next_time());
    queue_.step();
    if (queue_.events_run() - events_before > kEventsMax) {
      violations_.report(now(), "event livelock", fmt::format("more than {} events", kEventsMax));
    }
  }
  return !violations_.any();
}

void World::run_for(Duration span) {
  run_until([] { return false; }, span);
}

}  // namespace lockstep::sim
