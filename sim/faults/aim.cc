#include "sim/faults/aim.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "sim/machine/util/excluded.h"
#include "sim/plan/message_pick.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kAimsMin = 3;
constexpr std::uint64_t kAimsMax = 6;

// Draws one of several values, each in proportion to its weight.
template <class T>
class Lottery {
 public:
  void add(T value, unsigned weight) {
    if (weight > 0) entries_.emplace_back(std::move(value), weight);
  }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // Removes the value that it returns. Precondition: !empty().
  T take(Rng& rng) {
    std::uint64_t sum = 0;
    for (const auto& entry : entries_) sum += entry.second;
    auto entry = entries_.begin();
    for (std::uint64_t at = rng.below(sum); at >= entry->second; ++entry) at -= entry->second;
    T value = std::move(entry->first);
    entries_.erase(entry);
    return value;
  }

 private:
  std::vector<std::pair<T, unsigned>> entries_;
};

struct MomentRow {
  Trigger moment;
  Sign probe;
  Duration span;  // About how long the activity lasts that begins at the moment.
  bool is_frequent;
};
constexpr auto kMomentRows = std::to_array<MomentRow>({
    {Trigger::start, Sign::aimed_at_start, milliseconds(200), false},
    {Trigger::repair, Sign::aimed_at_repair, milliseconds(200), false},
    {Trigger::stop, Sign::aimed_at_stop, milliseconds(100), false},
    {Trigger::forced_recovery, Sign::aimed_at_forced_recovery, seconds(1), false},
    {Trigger::transfer, Sign::aimed_at_transfer, milliseconds(20), false},
    {Trigger::commit, Sign::aimed_at_commit, milliseconds(20), true},
    {Trigger::keyed_commit, Sign::aimed_at_commit, milliseconds(20), false},
    {Trigger::commit_proposed, Sign::aimed_at_proposal, milliseconds(10), true},
    {Trigger::retry, Sign::aimed_at_retry, milliseconds(20), false},
    {Trigger::store_request, Sign::aimed_at_store_request, milliseconds(60), true},
    {Trigger::store_write, Sign::aimed_at_store_write, milliseconds(60), true},
    {Trigger::campaign, Sign::aimed_at_campaign, milliseconds(20), false},
    {Trigger::elected, Sign::aimed_at_election, milliseconds(50), false},
    {Trigger::catch_up, Sign::aimed_at_catch_up, milliseconds(50), false},
    {Trigger::snapshot_request, Sign::aimed_at_snapshot_transfer, milliseconds(50), false},
    {Trigger::reopen, Sign::aimed_at_install, milliseconds(50), false},
    {Trigger::database_sync, Sign::aimed_at_checkpoint, milliseconds(10), true},
    {Trigger::message, Sign::aimed_at_message, milliseconds(10), false},
});

const MomentRow& row_of(Trigger moment) {
  const auto row = std::ranges::find(kMomentRows, moment, &MomentRow::moment);
  CHECK(row != kMomentRows.end());
  return *row;
}

// Zero if the moment cannot occur in this swarm. Those that few swarms have get large weights.
unsigned moment_weight(Trigger moment, const Swarm& swarm) {
  const auto when = [](bool occurs, unsigned weight) { return occurs ? weight : 0; };
  const bool has_streams = swarm.hrana_clients || swarm.draws(Act::interactive_lists);
  const bool has_peers = swarm.nodes > 1;
  const bool installs = has_peers && (swarm.node.log_keep_entries <= 20 ||
                                      swarm.draws(Fault::snapshot) || swarm.draws(Fault::bit_rot));
  switch (moment) {
    case Trigger::repair:
      return swarm.draws(Fault::bit_rot) ? 200 : when(swarm.draws(Fault::roll_back), 20);
    case Trigger::stop:
      return when(swarm.draws(Fault::stop), 8);
    case Trigger::forced_recovery:
      return when(swarm.draws(Fault::recover), 12);
    case Trigger::transfer:
      return when(has_peers && (swarm.draws(Fault::hand_over) || swarm.draws(Fault::stop)), 8);
    case Trigger::commit:
      return has_streams ? 30 : 4;
    case Trigger::keyed_commit:
      return when(has_streams && has_peers, 15);
    case Trigger::commit_proposed:
      return when(swarm.hrana_clients, 60);
    case Trigger::retry:
      return has_streams ? 12 : 3;
    case Trigger::store_request:
    case Trigger::store_write:
      return when(swarm.archives || swarm.backups, 25);
    case Trigger::snapshot_request:
    case Trigger::reopen:
      return when(installs, 6);
    case Trigger::campaign:
    case Trigger::catch_up:
      return when(has_peers, 3);
    case Trigger::message:
      return when(has_peers, 20);
    case Trigger::start:
      return 8;
    default:
      return 3;
  }
}

Lottery<Fault> aimable_faults(const Swarm& swarm) {
  constexpr auto kWeights = std::to_array<std::pair<Fault, unsigned>>({
      {Fault::kill, 8},
      {Fault::power_loss, 8},
      {Fault::power_loss_all, 2},
      {Fault::die_in_job, 8},
      {Fault::pause, 8},
      {Fault::isolate_one, 8},
      {Fault::one_way, 6},
      {Fault::clog, 6},
      {Fault::stalled_lane, 6},
      {Fault::slow_disk, 2},
      {Fault::failed_sync, 3},
      {Fault::failed_write, 2},
      {Fault::full_disk, 3},
      {Fault::stop, 5},
      {Fault::hand_over, 5},
      {Fault::snapshot, 3},
      {Fault::clock_jump, 2},
      {Fault::change_member, 2},
  });
  Lottery<Fault> faults;
  for (const auto& [fault, weight] : kWeights) {
    const bool needs_peers = fault == Fault::isolate_one || fault == Fault::one_way ||
                             fault == Fault::clog || fault == Fault::hand_over;
    if (swarm.draws(fault) && (swarm.nodes > 1 || !needs_peers)) faults.add(fault, weight);
  }
  return faults;
}

bool is_disk_fault(Fault fault) {
  return fault == Fault::die_in_job || fault == Fault::failed_sync ||
         fault == Fault::failed_write || fault == Fault::full_disk;
}

Aim draw_aim_at(Rng& rng, const Swarm& swarm, Trigger moment) {
  Aim aim{.moment = moment, .fault = aimable_faults(swarm).take(rng)};
  if (moment == Trigger::message) {
    const auto types = message_types();
    aim.message = types[rng.below(types.size())];
  }
  Lottery<AimTarget> targets;
  // A node that repairs itself can neither be paused nor take a snapshot.
  const bool needs_node = aim.fault == Fault::pause || aim.fault == Fault::snapshot;
  targets.add(AimTarget::node, moment == Trigger::repair && needs_node ? 0 : 5);
  targets.add(AimTarget::peer, moment == Trigger::message || moment == Trigger::transfer ? 5 : 1);
  targets.add(AimTarget::leader, moment == Trigger::commit || moment == Trigger::retry ? 8 : 2);
  aim.target = targets.take(rng);
  const Duration span = row_of(moment).span;
  const std::array delays = {Duration::zero(), span / 10, span};
  aim.delay_max = delays[rng.below(delays.size())];
  // A node opens its disk in one step. A disk fault must be there before it, and others after it.
  if ((moment == Trigger::start || moment == Trigger::reopen) && aim.target == AimTarget::node)
    aim.delay_max =
        is_disk_fault(aim.fault) ? Duration::zero() : std::max(aim.delay_max, span / 10);
  return aim;
}

Duration draw_at_most(Rng& rng, Duration most) {
  return Duration(rng.below(static_cast<std::uint64_t>(most.count()) + 1));
}

// Most lengths allow an election, and all leave the cluster time to work.
Duration draw_aimed_length(Rng& rng, const Swarm& swarm) {
  return draw_at_most(rng, std::min(swarm.fault_length_max, 5 * swarm.node.raft.election_timeout));
}

// Half of the restarts come before the other nodes notice.
Duration draw_aimed_restart(Rng& rng, const Swarm& swarm) {
  const Duration election = swarm.node.raft.election_timeout;
  const Duration most = rng.chance(1, 2) ? election / 4 : 4 * election;
  return draw_at_most(rng, std::min(swarm.restart_max, most));
}

PlanStep draw_aimed_crash(Rng& rng, const Swarm& swarm, Fault fault, std::size_t victim) {
  PlanStep step = step_on(fault == Fault::kill ? Verb::kill : Verb::power_loss, victim);
  if (fault == Fault::die_in_job) {
    step.verb = Verb::crash_in_io;
    const std::uint64_t operations = rng.below(rng.chance(1, 2) ? 4 : 30);
    step.set(Param::operations, static_cast<std::int64_t>(operations));
    step.set(Param::power, rng.chance(2, 3));
  }
  if (step.verb == Verb::power_loss || step.get(Param::power) != 0)
    step.set_index(Param::loses, rng.below(param_info(Param::loses).choices.size()));
  return step.set(Param::restart, draw_aimed_restart(rng, swarm));
}

PlanStep draw_aimed_stall(Rng& rng, const Swarm& swarm, std::size_t victim) {
  using enum env::LaneKind;
  constexpr std::array kWorkers = {log, log, log, apply, apply, apply, image, image, read};
  const env::LaneKind worker = kWorkers[rng.below(kWorkers.size())];
  Duration length = draw_aimed_length(rng, swarm);
  if (worker == read && excluded("long reader stalls"))
    length = std::min<Duration>(length, milliseconds(300));
  return step_on(Verb::stall, victim)
      .set_index(Param::worker, static_cast<std::size_t>(worker))
      .set(Param::length, length);
}

// `other` is the node at the other end of the link that the moment uses.
PlanStep draw_aimed_fault(Rng& rng, const Swarm& swarm, Fault fault, std::size_t victim,
                          std::size_t other) {
  const auto lasting = [&](Verb verb) {
    return step_on(verb, victim).set(Param::length, draw_aimed_length(rng, swarm));
  };
  switch (fault) {
    case Fault::pause:
      return lasting(Verb::pause);
    case Fault::isolate_one:
      return lasting(Verb::partition);
    case Fault::one_way:
      return lasting(rng.chance(1, 2) ? Verb::block_inbound : Verb::block_outbound);
    case Fault::clog:
      return lasting(Verb::clog).set_index(Param::to, other);
    case Fault::stalled_lane:
      return draw_aimed_stall(rng, swarm, victim);
    case Fault::slow_disk:
      return lasting(Verb::slow_disk);
    case Fault::full_disk:
      return lasting(Verb::disk_full);
    case Fault::failed_sync:
      return step_on(Verb::fail_syncs, victim);
    case Fault::failed_write:
      return step_on(Verb::fail_writes, victim);
    case Fault::stop:
      return step_on(Verb::stop, victim).set(Param::restart, draw_aimed_restart(rng, swarm));
    case Fault::hand_over:
      return PlanStep{.verb = Verb::transfer_leadership}.set_index(
          Param::to, rng.chance(1, 2) ? std::optional(victim) : std::nullopt);
    case Fault::snapshot:
      return step_on(Verb::snapshot, victim);
    case Fault::clock_jump:
      return step_on(Verb::clock_jump, victim).set(Param::by, draw_at_most(rng, seconds(10)));
    case Fault::change_member:
      return step_on(rng.chance(1, 2) ? Verb::demote : Verb::remove_member, victim);
    default:
      return draw_aimed_crash(rng, swarm, fault, victim);
  }
}

bool ends_process(Fault fault) {
  return fault == Fault::kill || fault == Fault::power_loss || fault == Fault::power_loss_all ||
         fault == Fault::die_in_job || fault == Fault::failed_sync ||
         fault == Fault::failed_write || fault == Fault::stop;
}

}  // namespace

std::vector<Aim> draw_aims(Rng& rng, const Swarm& swarm) {
  std::vector<Aim> aims;
  if (aimable_faults(swarm).empty()) return aims;
  Lottery<Trigger> moments;
  for (const MomentRow& row : kMomentRows)
    moments.add(row.moment, moment_weight(row.moment, swarm));
  // There are many types of messages, so a seed may aim at two.
  moments.add(Trigger::message, moment_weight(Trigger::message, swarm));
  for (std::uint64_t left = rng.between(kAimsMin, kAimsMax); left > 0 && !moments.empty(); --left) {
    const Trigger moment = moments.take(rng);
    aims.push_back(draw_aim_at(rng, swarm, moment));
  }
  // The leader goes on running transactions whose entries the next leader replaces.
  if (swarm.hrana_clients && swarm.nodes > 1 && swarm.draws(Fault::isolate_one))
    aims.insert(aims.begin(), {.moment = Trigger::commit_proposed,
                               .fault = Fault::isolate_one,
                               .length_max = 8 * swarm.node.raft.election_timeout});
  // The commit is still on its way to the leader when its client retries at another node.
  if (moment_weight(Trigger::keyed_commit, swarm) > 0 && swarm.draws(Fault::clog))
    aims.insert(aims.begin(),
                {.moment = Trigger::keyed_commit, .fault = Fault::clog, .length_max = seconds(4)});
  return aims;
}

Aim draw_follow_up(Rng& rng, const Swarm& swarm, const FirstFault& first) {
  const Trigger cause = first.aim.moment;
  const bool restarts = ends_process(first.aim.fault);
  const bool has_peers = swarm.nodes > 1;
  const bool elects = first.hit_leader || first.aim.fault == Fault::hand_over;
  const bool interrupts_commit = cause == Trigger::commit || cause == Trigger::keyed_commit ||
                                 cause == Trigger::commit_proposed || cause == Trigger::retry;
  const bool resumes = cause == Trigger::repair || cause == Trigger::forced_recovery ||
                       cause == Trigger::snapshot_request || cause == Trigger::store_request ||
                       cause == Trigger::store_write;
  // The second of each pair says whether only the first victim's moments count.
  Lottery<std::pair<Trigger, bool>> moments;
  moments.add({Trigger::start, true}, restarts ? 4 : 0);
  moments.add({Trigger::catch_up, true}, has_peers ? 2 : 0);
  moments.add({Trigger::campaign, false}, has_peers && elects ? 2 : 0);
  moments.add({Trigger::elected, false}, elects || !has_peers ? 3 : 0);
  moments.add({Trigger::retry, false}, interrupts_commit ? 10 : 0);
  moments.add({cause, false}, resumes ? 6 : 0);
  const auto [moment, is_of_victim] = moments.take(rng);
  Aim aim = draw_aim_at(rng, swarm, moment);
  if (is_of_victim) aim.of = first.victim;
  return aim;
}

PlanStep draw_aimed_step(Rng& rng, const Swarm& swarm, const Aim& aim, std::size_t victim,
                         std::size_t node, std::size_t peer) {
  PlanStep step = draw_aimed_fault(rng, swarm, aim.fault, victim, victim == node ? peer : node);
  step.set(Param::after, draw_at_most(rng, aim.delay_max));
  if (aim.length_max > Duration::zero()) step.set(Param::length, draw_at_most(rng, aim.length_max));
  if (aim.moment != Trigger::message) return step;
  // A fault of the link may hit this one message, which later ones then overtake.
  if (aim.fault == Fault::clog && rng.chance(1, 2))
    step = step_on(Verb::hold_messages, node).set(Param::length, draw_aimed_length(rng, swarm));
  if (aim.fault == Fault::one_way && rng.chance(1, 2)) step = step_on(Verb::drop_messages, node);
  const auto& types = param_info(Param::message).choices;
  const auto type = std::ranges::find(types, aim.message);
  return step.set_index(Param::message, static_cast<std::size_t>(type - types.begin()));
}

std::vector<Fault> provoking_faults(const Aim& aim, const Swarm& swarm) {
  if (aim.moment == Trigger::forced_recovery) return {Fault::recover};
  if (aim.moment != Trigger::repair) return {};
  if (!swarm.draws(Fault::bit_rot)) return {Fault::roll_back};
  // More than half of the corruptions go unnoticed.
  return {Fault::bit_rot, Fault::bit_rot, Fault::bit_rot};
}

Sign probe_of(Trigger moment) {
  return row_of(moment).probe;
}

bool is_frequent(const Aim& aim) {
  if (aim.moment != Trigger::message) return row_of(aim.moment).is_frequent;
  return aim.message.starts_with("append") || aim.message.starts_with("forward") ||
         aim.message.starts_with("read");
}

}  // namespace lockstep::sim
