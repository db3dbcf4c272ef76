#include "sim/run/availability/confined_faults.h"

#include <array>

#include "sim/clients/availability/limits.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kFollowerFaultMaxMs = 5'000;
// The ordinary clients may all be idle this long before the end, and the run is then healed.
constexpr Duration kEarlyEnd = seconds(3);

}  // namespace

ConfinedFaults::ConfinedFaults(World& world, PlanRecorder* recorder)
    : world_(world), injector_(world, recorder), rng_(world.rng().derive("confined faults")) {}

void ConfinedFaults::start(TimePoint until) {
  until_ = until - kEarlyEnd;
  const Duration pause = milliseconds(rng_.between(200, 2'000));
  if (world_.swarm().disturbed == Disturbed::follower) after(pause, &ConfinedFaults::hit_follower);
  if (world_.swarm().disturbed == Disturbed::leader) after(pause, &ConfinedFaults::hit_leader);
}

void ConfinedFaults::after(Duration pause, void (ConfinedFaults::*next)()) {
  if (world_.now() + pause < until_) world_.queue().after(pause, [this, next] { (this->*next)(); });
}

void ConfinedFaults::inject(const PlanStep& step) {
  world_.trace().emit(EventKind::nemesis, "inject", Trace::kCluster,
                      {{"name", verb_info(step.verb).name}});
  injector_.inject(step);
}

PlanStep ConfinedFaults::follower_fault(std::size_t machine, Duration length) {
  using enum Verb;
  constexpr std::array kVerbs = {kill,      power_loss,    lose_disk,      pause,     pause,
                                 partition, block_inbound, block_outbound, clog,      clog,
                                 slow_disk, hang_disk,     disk_full,      disk_full, stall,
                                 stall,     fail_syncs,    clock_jump};
  PlanStep step = step_on(kVerbs.at(rng_.below(kVerbs.size())), machine);
  const bool is_learner = machine >= world_.swarm().nodes;
  if (step.verb == lose_disk && is_learner && excluded("corruption of a learner")) step.verb = kill;
  if (step.verb == kill || step.verb == power_loss || step.verb == lose_disk)
    return step.set(Param::restart, length);
  if (step.verb == fail_syncs) return step;
  if (step.verb == clock_jump) return step.set(Param::by, length);
  if (step.verb == stall) {
    constexpr std::array kWorkers = {env::LaneKind::log, env::LaneKind::apply,
                                     env::LaneKind::image};
    const env::LaneKind worker = kWorkers.at(rng_.below(kWorkers.size()));
    step.set_index(Param::worker, static_cast<std::size_t>(worker));
  } else if (step.verb == clog) {
    const bool is_outbound = rng_.chance(1, 2);
    step = step_on(clog, is_outbound ? machine : 0);
    step.set_index(Param::to, is_outbound ? 0 : machine);
  }
  return step.set(Param::length, length);
}

// Faults may overlap. One that follows another at once can interrupt the transfer of a snapshot.
void ConfinedFaults::hit_follower() {
  const Duration length = milliseconds(rng_.between(100, kFollowerFaultMaxMs));
  inject(follower_fault(disturbed_follower(world_.swarm()), length));
  const bool is_back_to_back = rng_.chance(1, 2);
  after(is_back_to_back ? length + milliseconds(rng_.below(100))
                        : milliseconds(rng_.below(kFollowerFaultMaxMs)),
        &ConfinedFaults::hit_follower);
}

// The leader stays away for longer than a failover may take without a split vote.
void ConfinedFaults::hit_leader() {
  if (!world_.converged()) return after(milliseconds(10), &ConfinedFaults::hit_leader);
  constexpr std::array kVerbs = {Verb::kill, Verb::power_loss, Verb::pause, Verb::partition};
  const Duration length = (kFailoverTimeouts + 1) * world_.swarm().node.raft.election_timeout +
                          undisturbed_limit(world_.swarm());
  PlanStep step = step_on(kVerbs.at(rng_.below(kVerbs.size())), *world_.leader());
  const bool restarts = step.verb == Verb::kill || step.verb == Verb::power_loss;
  inject(step.set(restarts ? Param::restart : Param::length, length));
  after(length + seconds(2), &ConfinedFaults::hit_leader);
}

}  // namespace lockstep::sim
