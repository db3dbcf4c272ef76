#include "sim/run/seed/nemesis.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sim/machine/util/excluded.h"
#include "sim/run/aims/aimed_faults.h"
#include "sim/run/aims/victims.h"

namespace lockstep::sim {
namespace {

constexpr std::int64_t kDriftMax = 50'000;
constexpr std::uint64_t kJobOperationsMax = 25;
constexpr Duration kLookInterval = milliseconds(5);

bool waits_for_its_moment(Fault fault) {
  switch (fault) {
    case Fault::crash_after_vote:
    case Fault::crash_after_ack:
    case Fault::crash_in_append:
    case Fault::crash_new_leader:
    case Fault::lost_founder:
    case Fault::crash_admitted:
    case Fault::pause_in_round:
    case Fault::snapshot_in_fetch:
      return true;
    default:
      return false;
  }
}

}  // namespace

Nemesis::Nemesis(World& world, PlanRecorder* recorder)
    : world_(world),
      recorder_(recorder),
      injector_(world, recorder),
      rng_(world.rng().derive("nemesis")),
      reactions_(world.rng().derive("reactions")),
      folder_calls_(world.rng().derive("folder calls")),
      tally_(world.swarm()) {
  if (world.swarm().aimed_faults_max > 0)
    aimed_ = std::make_unique<AimedFaults>(
        world, injector_, [this](Fault fault) { tally_.struck(fault, world_.trace().signs()); },
        recorder);
}

Nemesis::~Nemesis() = default;

bool Nemesis::wants(Fault fault) const {
  return active() && world_.swarm().faults[static_cast<std::size_t>(fault)] > 0;
}

Duration Nemesis::draw_up_to(Duration most) {
  return Duration(rng_.below(static_cast<std::uint64_t>(most.count()) + 1));
}

Crash Nemesis::draw_crash(bool power) {
  return {.power = power, .loss = static_cast<Loss>(rng_.below(5))};
}

std::size_t Nemesis::leader_or_any() {
  const std::size_t any = draw_machine();
  return world_.leader().value_or(any);
}

void Nemesis::start(TimePoint until) {
  until_ = until;
  goes_back_ = false;
  if (!world_.swarm().any_fault()) return;
  subscriptions_.clear();
  react_to_promises();
  react_to_leaders();
  react_to_log_writes();
  react_to_syncs();
  react_to_applying();
  react_to_reopenings();
  react_to_admissions();
  react_to_stream_commits();
  schedule();
  if (aimed_) start_aims();
}

void Nemesis::start_aims() {
  Rng rng = world_.rng().derive("aims");
  const std::vector<Aim> aims = draw_aims(rng, world_.swarm());
  aimed_->start(aims, until_);
  const auto first_half = static_cast<std::uint64_t>((until_ - world_.now()).count()) / 2;
  for (const Aim& aim : aims)
    for (const Fault fault : provoking_faults(aim, world_.swarm()))
      world_.queue().after(Duration(rng.below(first_half + 1)), [this, fault] {
        if (wants(fault)) strike(fault);
      });
}

void Nemesis::stop() {
  until_ = world_.now();
  if (aimed_) aimed_->stop();
}

void Nemesis::resume(TimePoint until) {
  until_ = until;
  if (aimed_) aimed_->resume(until);
  if (!is_scheduled_) schedule();
}

void Nemesis::schedule() {
  is_scheduled_ = true;
  const Duration wait = draw_up_to(2 * world_.swarm().fault_interval);
  world_.queue().after(wait, [this] {
    is_scheduled_ = false;
    if (!active()) return;
    std::uint64_t sum = 0;
    for (const unsigned weight : world_.swarm().faults) sum += weight;
    std::uint64_t at = rng_.below(sum);
    for (std::size_t i = 0; i < kFaults; ++i) {
      const unsigned weight = world_.swarm().faults[i];
      if (at < weight) {
        strike(static_cast<Fault>(i));
        break;
      }
      at -= weight;
    }
    schedule();
  });
}

void Nemesis::strike(Fault fault) {
  if (waits_for_its_moment(fault)) return;
  ++strikes_;
  count(fault);
  world_.trace().add("fault", static_cast<std::uint64_t>(fault));
  switch (fault) {
    case Fault::kill:
      return with_restart(Verb::kill, draw_machine());
    case Fault::power_loss: {
      const std::size_t machine = draw_machine();
      const Crash how = draw_crash(true);
      return crash(machine, how, draw_restart());
    }
    case Fault::power_loss_all:
      for (std::size_t i = 0; i < world_.size(); ++i) {
        const Crash how = draw_crash(true);
        crash(i, how, draw_restart());
      }
      return;
    case Fault::die_in_job: {
      const std::size_t machine = draw_machine();
      // Few operations: between the write and the sync of the next append, likely.
      const bool soon = rng_.chance(1, 2);
      const std::uint64_t operations = rng_.between(1, soon ? 3 : kJobOperationsMax);
      const bool power = rng_.chance(2, 3);
      const Crash how = draw_crash(power);
      return crash_in_io(machine, operations, how, draw_restart());
    }
    case Fault::restart_storm: {
      const std::size_t machine = draw_machine();
      const bool follow_leader = rng_.chance(2, 3);
      return storm(machine, follow_leader, rng_.between(3, 8));
    }
    case Fault::pause:
      return for_a_while(step_on(Verb::pause, draw_machine()));
    case Fault::pause_leader:
      return for_a_while(step_on(Verb::pause, leader_or_any()));
    case Fault::isolate_leader:
      return isolate_leader();
    case Fault::isolate_one:
      return isolate(draw_machine());
    case Fault::split:
      return for_a_while(
          {.verb = Verb::partition, .nodes = rng_.below(std::uint64_t{1} << world_.size())});
    case Fault::one_way: {
      const std::size_t machine = rng_.chance(1, 2) ? leader_or_any() : draw_machine();
      const bool deaf = rng_.chance(1, 2);
      return for_a_while(step_on(deaf ? Verb::block_inbound : Verb::block_outbound, machine));
    }
    case Fault::clog: {
      PlanStep step = step_on(Verb::clog, draw_machine());
      return for_a_while(step.set_index(Param::to, draw_machine()));
    }
    case Fault::stalled_lane:
      return stall(draw_machine());
    case Fault::slow_disk:
      return for_a_while(step_on(Verb::slow_disk, draw_machine()));
    case Fault::clock_jump:
    case Fault::clock_drift:
    case Fault::wall_jump:
      return bend_clock(fault, draw_machine());
    case Fault::failed_sync:
      return fail_sync(draw_machine());
    case Fault::failed_write: {
      PlanStep step = step_on(Verb::fail_writes, draw_machine());
      return injector_.inject(step.set(Param::count, static_cast<int>(rng_.between(1, 2))));
    }
    case Fault::change_member:
      return change_member(draw_machine());
    case Fault::bit_rot:
      return rot(draw_machine());
    case Fault::lost_disk:
      return lose_disk(draw_machine());
    case Fault::full_disk:
      // Several at once may be full: the cluster then takes no writes until there is room.
      return for_a_while(step_on(Verb::disk_full, draw_machine()));
    case Fault::hung_disk: {
      PlanStep step = step_on(Verb::hang_disk, draw_machine());
      return injector_.inject(step.set(Param::length, 3 * draw_length()));
    }
    case Fault::move:
      return with_restart(Verb::change_address, draw_machine());
    case Fault::move_all:
      for (std::size_t i = 0; i < world_.size(); ++i) with_restart(Verb::change_address, i);
      return;
    case Fault::hand_over:
      return hand_over();
    case Fault::snapshot:
      return injector_.inject(step_on(Verb::snapshot, draw_machine()));
    case Fault::strangers:
      return for_a_while({.verb = Verb::foreign_messages});
    case Fault::stop:
      return stop_nodes();
    case Fault::recover:
      return recover();
    case Fault::roll_back:
      return roll_back(draw_machine());
    case Fault::slow_opening: {
      PlanStep step = step_on(Verb::slow_start, draw_machine());
      step.set(Param::length, draw_length());
      return injector_.inject(step.set(Param::restart, draw_restart()));
    }
    case Fault::trade_address:
      return with_restart(Verb::swap_address, draw_machine());
    case Fault::replace_binary:
      return injector_.inject({.verb = Verb::swap_binary});
    case Fault::raise_version:
      return injector_.inject(
          PlanStep{.verb = Verb::raise_version}.set(Param::length, until_ - world_.now()));
    default:  // One that nothing brings about shows in the table of the sweep.
      return;
  }
}

void Nemesis::for_a_while(PlanStep step, const Cause& cause) {
  injector_.inject(step.set(Param::length, draw_length()), cause);
}

void Nemesis::with_restart(Verb verb, std::size_t machine) {
  injector_.inject(step_on(verb, machine).set(Param::restart, draw_restart()));
}

void Nemesis::crash(std::size_t machine, Crash how, Duration restart, const Cause& cause) {
  PlanStep step = step_on(how.power ? Verb::power_loss : Verb::kill, machine);
  if (how.power) step.set_index(Param::loses, static_cast<std::size_t>(how.loss));
  injector_.inject(step.set(Param::restart, restart), cause);
}

void Nemesis::crash_in_io(std::size_t machine, std::uint64_t operations, Crash how,
                          Duration restart, const Cause& cause) {
  PlanStep step = step_on(Verb::crash_in_io, machine);
  step.set(Param::operations, static_cast<std::int64_t>(operations)).set(Param::power, how.power);
  if (how.power) step.set_index(Param::loses, static_cast<std::size_t>(how.loss));
  injector_.inject(step.set(Param::restart, restart), cause);
}

void Nemesis::fail_sync(std::size_t machine) {
  constexpr std::array kCalls = {Refusal::rename, Refusal::sync_dir, Refusal::list};
  const std::size_t call = folder_calls_.below(kCalls.size());
  if (world_.swarm().refusals.has(kCalls[call]) && folder_calls_.chance(1, 2))
    return injector_.inject(step_on(Verb::fail_directory, machine).set_index(Param::call, call));
  injector_.inject(
      step_on(Verb::fail_syncs, machine).set(Param::count, static_cast<int>(rng_.between(1, 2))));
}

void Nemesis::storm(std::size_t machine, bool follow_leader, std::uint64_t left) {
  if (left == 0 || !active()) return;
  const std::size_t target = follow_leader ? world_.leader().value_or(machine) : machine;
  const bool power = rng_.chance(1, 3);
  const Crash how = draw_crash(power);
  crash(target, how, draw_up_to(milliseconds(100)));
  const Duration election = world_.swarm().node.raft.election_timeout;
  world_.queue().after(draw_up_to(3 * election), [this, machine, follow_leader, left] {
    storm(machine, follow_leader, left - 1);
  });
}

void Nemesis::isolate(std::size_t machine) {
  for_a_while(step_on(Verb::partition, machine));
}

// Sometimes its clock runs at half speed meanwhile, so that it believes in itself for longer than
// the others wait.
void Nemesis::isolate_leader() {
  const std::size_t number = leader_or_any();
  // The last machine is the learner, or one of too few: whoever still answers must not count.
  const bool has_company = world_.size() > 3 && rng_.chance(1, 2);
  for_a_while({.verb = Verb::partition,
               .nodes = 1u << number | (has_company ? 1u << (world_.size() - 1) : 0)});
  // What it may not do by itself any more is asked of it: two changes of members, one after
  // another.
  if (wants(Fault::change_member) && reactions_.chance(1, 2)) {
    for (int i = 0; i < 2; ++i) {
      const std::size_t target = reactions_.below(world_.size());
      const Duration within(reactions_.below(200'000'000));
      world_.queue().after(within, [this, number, target] {
        if (active()) remove(target, number);
      });
    }
  }
  if (!rng_.chance(1, 2)) return;
  const auto slower = static_cast<std::int64_t>(rng_.between(300'000, 499'000));
  for_a_while(step_on(Verb::clock_drift, number).set(Param::ppm, -slower));
}

void Nemesis::bend_clock(Fault fault, std::size_t machine) {
  if (fault == Fault::clock_drift) {
    const auto shift = static_cast<std::int64_t>(rng_.below(2 * kDriftMax + 1));
    injector_.inject(step_on(Verb::clock_drift, machine).set(Param::ppm, shift - kDriftMax));
  } else if (fault == Fault::clock_jump) {
    injector_.inject(step_on(Verb::clock_jump, machine).set(Param::by, draw_up_to(seconds(10))));
  } else {
    const milliseconds by(static_cast<std::int64_t>(rng_.below(7'200'000)) - 3'600'000);
    injector_.inject(step_on(Verb::wall_clock_jump, machine).set(Param::by, by));
  }
}

void Nemesis::stall(std::size_t machine, const Cause& cause) {
  using enum env::LaneKind;
  constexpr std::array kLanes = {log, log, log, apply, apply, apply, image, read};
  const env::LaneKind lane = kLanes[rng_.below(kLanes.size())];
  // A read of a second may be ended for the write-ahead file's sake.
  const bool briefly = lane == read && excluded("long reader stalls");
  PlanStep step = step_on(Verb::stall, machine);
  step.set_index(Param::worker, static_cast<std::size_t>(lane));
  step.set(Param::length, briefly ? draw_up_to(milliseconds(300)) : draw_length());
  injector_.inject(step, cause);
}

void Nemesis::change_member(std::size_t machine, const Cause& cause) {
  const auto victim = victim_of_change(world_, injector_, machine);
  if (!victim) return;
  machine = *victim;
  if (rng_.chance(1, 2))
    remove(machine, std::nullopt, cause);
  else
    injector_.inject(step_on(Verb::demote, machine), cause);
  world_.queue().after(
      draw_length(), [this, machine] { injector_.inject(step_on(Verb::restore_member, machine)); });
}

// By force; or as is meant to be, and then twice at times, the second while the first is under way.
void Nemesis::remove(std::size_t machine, std::optional<std::size_t> asked, const Cause& cause) {
  const auto victim = victim_of_change(world_, injector_, machine);
  if (!victim) return;
  const bool by_force = reactions_.chance(1, 2);
  PlanStep step = step_on(Verb::remove_member, *victim);
  injector_.inject(step.set(Param::force, by_force).set_index(Param::via, asked), cause);
  if (by_force || reactions_.chance(1, 2)) return;
  world_.queue().after(Duration(reactions_.below(5'000'000)),
                       [this, step] { injector_.inject(step); });
}

void Nemesis::rot(std::size_t meant) {
  const auto hit = victim_of_damage(world_, injector_, meant);
  if (!hit) return;
  const std::size_t machine = *hit;
  // Also while it runs or repairs itself, and several places at once.
  if (rng_.chance(2, 3)) {
    // After a power loss nothing is unsynced, so the last log batch can be damaged too.
    const Crash how = draw_crash(rng_.chance(1, 2));
    crash(machine, how, draw_restart());
  }
  const std::uint64_t places = rng_.between(1, 3);
  for (std::uint64_t i = 0; i < places; ++i) {
    if (recorder_ != nullptr) record_corruption(machine);
    world_.rot(machine, rng_);
  }
  // Then only an image makes up for what its log has lost.
  if (!reactions_.chance(1, 3)) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != machine) injector_.inject(step_on(Verb::snapshot, i));
}

// World::rot() draws from this generator, so the step says how far the generator has come.
void Nemesis::record_corruption(std::size_t machine) {
  const std::uint64_t seed = recorder_->noise();
  const std::uint64_t next = Rng(rng_).next();
  std::int64_t skip = 0;
  for (Rng probe = corruption_rng(seed, 0); probe.next() != next;) ++skip;
  PlanStep step = step_on(Verb::corrupt, machine);
  recorder_->add(step.set(Param::seed, static_cast<std::int64_t>(seed)).set(Param::skip, skip));
}

void Nemesis::lose_disk(std::size_t machine) {
  if (const auto hit = victim_of_damage(world_, injector_, machine))
    with_restart(Verb::lose_disk, *hit);
}

// As by a snapshot of a virtual machine that somebody puts back.
void Nemesis::roll_back(std::size_t machine) {
  const auto hit = victim_of_damage(world_, injector_, machine);
  if (!hit || std::exchange(goes_back_, true)) return;
  injector_.inject(step_on(Verb::save_disk, *hit));
  world_.queue().after(draw_length(), [this, machine = *hit] { roll_back_soon(machine); });
}

void Nemesis::roll_back_soon(std::size_t machine) {
  if (!active()) return;
  if (world_.could_go_back(machine) || !excluded("disk rollback while other nodes lag")) {
    goes_back_ = false;
    return with_restart(Verb::restore_disk, machine);
  }
  world_.queue().after(kLookInterval, [this, machine] { roll_back_soon(machine); });
}

void Nemesis::recover() {
  PlanStep step{.verb = Verb::forced_recovery};
  for (std::size_t i = 0; i < world_.size(); ++i) step.delays.push_back({i, draw_restart()});
  injector_.inject(step);
}

void Nemesis::hand_over() {
  if (!world_.leader()) return;
  PlanStep step{.verb = Verb::transfer_leadership};
  if (const std::size_t named = draw_machine(); rng_.chance(1, 2)) {
    step.set_index(Param::to, named);
    // It never hears of that, and the leader has to go on.
    if (rng_.chance(1, 2)) isolate(named);
  }
  injector_.inject(step);
}

}  // namespace lockstep::sim
