#include "sim/faults/nemesis.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sim/faults/aimed_faults.h"
#include "sim/faults/table.h"
#include "sim/faults/victims.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr std::int64_t kDriftMax = 50'000;
constexpr Duration kLookInterval = milliseconds(5);

}  // namespace

Nemesis::Nemesis(World& world, PlanRecorder* recorder)
    : world_(world),
      recorder_(recorder),
      injector_(world, recorder),
      intervals_(world.rng().derive("fault intervals")),
      turns_(world.rng().derive("fault turns")),
      scheduled_(world.rng().derive("scheduled faults")),
      reactions_(world.rng().derive("reactions")),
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

bool Nemesis::reacts(Fault fault, std::uint64_t numerator, std::uint64_t denominator) {
  if (!wants(fault) || !reactions_.of(fault).chance(numerator, denominator)) return false;
  rng_ = &reactions_.of(fault);
  return true;
}

void Nemesis::later(Duration delay, std::function<void()> action) {
  world_.queue().after(delay, [this, generator = rng_, action = std::move(action)] {
    rng_ = generator;
    action();
  });
}

Duration Nemesis::draw_up_to(Duration most) {
  return Duration(rng().below(static_cast<std::uint64_t>(most.count()) + 1));
}

Crash Nemesis::draw_crash(bool power) {
  return {.power = power, .loss = static_cast<Loss>(rng().below(5))};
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
  const auto mean = static_cast<std::uint64_t>(world_.swarm().fault_interval.count());
  const Duration wait(intervals_.below(2 * mean + 1));
  world_.queue().after(wait, [this] {
    is_scheduled_ = false;
    if (!active()) return;
    strike(turns_.choose(world_.swarm().faults));
    schedule();
  });
}

void Nemesis::strike(Fault fault) {
  if (drawn_fault(fault).strike == nullptr) return;
  ++strikes_;
  count(fault);
  world_.trace().add("fault", static_cast<std::uint64_t>(fault));
  rng_ = &scheduled_.of(fault);
  drawn_fault(fault).strike(*this);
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
  const std::size_t call = rng().below(kCalls.size());
  if (world_.swarm().refusals.has(kCalls[call]) && rng().chance(1, 2))
    return injector_.inject(step_on(Verb::fail_directory, machine).set_index(Param::call, call));
  injector_.inject(
      step_on(Verb::fail_syncs, machine).set(Param::count, static_cast<int>(rng().between(1, 2))));
}

void Nemesis::storm(std::size_t machine, bool follow_leader, std::uint64_t left) {
  if (left == 0 || !active()) return;
  const std::size_t target = follow_leader ? world_.leader().value_or(machine) : machine;
  const bool power = rng().chance(1, 3);
  const Crash how = draw_crash(power);
  crash(target, how, draw_up_to(milliseconds(100)));
  const Duration election = world_.swarm().node.raft.election_timeout;
  later(draw_up_to(3 * election),
        [this, machine, follow_leader, left] { storm(machine, follow_leader, left - 1); });
}

void Nemesis::isolate(std::size_t machine) {
  for_a_while(step_on(Verb::partition, machine));
}

// Sometimes its clock runs at half speed meanwhile, so that it believes in itself for longer than
// the others wait.
void Nemesis::isolate_leader() {
  const std::size_t number = leader_or_any();
  // The last machine is the learner, or one of too few: whoever still answers must not count.
  const bool has_company = world_.size() > 3 && rng().chance(1, 2);
  for_a_while({.verb = Verb::partition,
               .nodes = 1u << number | (has_company ? 1u << (world_.size() - 1) : 0)});
  // What it may not do by itself any more is asked of it: two changes of members, one after
  // another.
  if (wants(Fault::change_member) && rng().chance(1, 2)) {
    for (int i = 0; i < 2; ++i) {
      const std::size_t target = rng().below(world_.size());
      const Duration within(rng().below(200'000'000));
      later(within, [this, number, target] {
        if (active()) remove(target, number);
      });
    }
  }
  if (!rng().chance(1, 2)) return;
  const auto slower = static_cast<std::int64_t>(rng().between(300'000, 499'000));
  for_a_while(step_on(Verb::clock_drift, number).set(Param::ppm, -slower));
}

void Nemesis::bend_clock(Fault fault, std::size_t machine) {
  if (fault == Fault::clock_drift) {
    const auto shift = static_cast<std::int64_t>(rng().below(2 * kDriftMax + 1));
    injector_.inject(step_on(Verb::clock_drift, machine).set(Param::ppm, shift - kDriftMax));
  } else if (fault == Fault::clock_jump) {
    injector_.inject(step_on(Verb::clock_jump, machine).set(Param::by, draw_up_to(seconds(10))));
  } else {
    const milliseconds by(static_cast<std::int64_t>(rng().below(7'200'000)) - 3'600'000);
    injector_.inject(step_on(Verb::wall_clock_jump, machine).set(Param::by, by));
  }
}

void Nemesis::stall(std::size_t machine, const Cause& cause) {
  using enum env::LaneKind;
  constexpr std::array kLanes = {log, log, log, apply, apply, apply, image, read};
  const env::LaneKind lane = kLanes[rng().below(kLanes.size())];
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
  if (rng().chance(1, 2))
    remove(machine, std::nullopt, cause);
  else
    injector_.inject(step_on(Verb::demote, machine), cause);
  later(draw_length(),
        [this, machine] { injector_.inject(step_on(Verb::restore_member, machine)); });
}

// By force; or as is meant to be, and then twice at times, the second while the first is under way.
void Nemesis::remove(std::size_t machine, std::optional<std::size_t> asked, const Cause& cause) {
  const auto victim = victim_of_change(world_, injector_, machine);
  if (!victim) return;
  const bool by_force = rng().chance(1, 2);
  PlanStep step = step_on(Verb::remove_member, *victim);
  injector_.inject(step.set(Param::force, by_force).set_index(Param::via, asked), cause);
  if (by_force || rng().chance(1, 2)) return;
  later(Duration(rng().below(5'000'000)), [this, step] { injector_.inject(step); });
}

void Nemesis::rot(std::size_t meant) {
  const auto hit = victim_of_damage(world_, injector_, meant);
  if (!hit) return;
  const std::size_t machine = *hit;
  // Also while it runs or repairs itself, and several places at once.
  if (rng().chance(2, 3)) {
    // After a power loss nothing is unsynced, so the last log batch can be damaged too.
    const Crash how = draw_crash(rng().chance(1, 2));
    crash(machine, how, draw_restart());
  }
  const std::uint64_t places = rng().between(1, 3);
  for (std::uint64_t i = 0; i < places; ++i) {
    const auto seed = static_cast<std::int64_t>(rng().below(1'000'000'000));
    injector_.inject(step_on(Verb::corrupt, machine).set(Param::seed, seed));
  }
  // Then only an image makes up for what its log has lost.
  if (!rng().chance(1, 3)) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != machine) injector_.inject(step_on(Verb::snapshot, i));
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
  later(draw_length(), [this, machine = *hit] { roll_back_soon(machine); });
}

void Nemesis::roll_back_soon(std::size_t machine) {
  if (!active()) return;
  // Until the leader notices a rollback, the node can vote with its short log.
  if (world_.could_go_back(machine) || !excluded("disk rollback while other nodes lag")) {
    goes_back_ = false;
    return with_restart(Verb::restore_disk, machine);
  }
  later(kLookInterval, [this, machine] { roll_back_soon(machine); });
}

void Nemesis::recover() {
  PlanStep step{.verb = Verb::forced_recovery};
  for (std::size_t i = 0; i < world_.size(); ++i) step.delays.push_back({i, draw_restart()});
  injector_.inject(step);
}

void Nemesis::hand_over() {
  if (!world_.leader()) return;
  PlanStep step{.verb = Verb::transfer_leadership};
  if (const std::size_t named = draw_machine(); rng().chance(1, 2)) {
    step.set_index(Param::to, named);
    // It never hears of that, and the leader has to go on.
    if (rng().chance(1, 2)) isolate(named);
  }
  injector_.inject(step);
}

}  // namespace lockstep::sim
