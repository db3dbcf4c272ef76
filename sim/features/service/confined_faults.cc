#include "sim/features/service/confined_faults.h"

#include <array>

#include "sim/features/service/limits.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kFollowerFaultMaxMs = 5'000;
constexpr Duration kCommitPoll = microseconds(200);

}  // namespace

ConfinedFaults::ConfinedFaults(World& world, PlanRecorder* recorder)
    : world_(world), injector_(world, recorder), rng_(world.rng().derive("confined faults")) {}

void ConfinedFaults::start(TimePoint until) {
  until_ = until - kEarlyEnd;
  const Duration pause = milliseconds(rng_.between(200, 2'000));
  if (world_.swarm().disturbed == Disturbed::follower) after(pause, &ConfinedFaults::hit_follower);
  if (world_.swarm().disturbed == Disturbed::leader) after(pause, &ConfinedFaults::hit_leader);
  if (world_.swarm().disturbed == Disturbed::rolling_restart) {
    restarted_ = rng_.below(world_.size());
    after(pause, &ConfinedFaults::restart_next);
  }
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

// Every other fault waits for an entry that is not committed yet, whose outcome is then in doubt.
void ConfinedFaults::hit_leader() {
  if (!world_.converged()) return after(milliseconds(10), &ConfinedFaults::hit_leader);
  rng_.chance(1, 2) ? await_proposal() : lose_leader();
}

void ConfinedFaults::await_proposal() {
  const auto leader = world_.leader();
  if (!leader) return;  // The ServiceOracle reports that.
  const raft::Core& core = world_.machine(*leader).node().core();
  if (core.commit() == core.last_index())
    return after(kCommitPoll, &ConfinedFaults::await_proposal);
  after(Duration(rng_.below(static_cast<std::uint64_t>(world_.swarm().network.delay_max.count()))),
        &ConfinedFaults::lose_leader);
}

// The leader stays away for longer than a failover may take without a split vote.
void ConfinedFaults::lose_leader() {
  using enum Verb;
  const auto leader = world_.leader();
  if (!leader) return;
  constexpr std::array kVerbs = {kill, power_loss, pause, partition, stop};
  const Duration length = failover_limit(world_.swarm(), 0) + undisturbed_limit(world_.swarm());
  PlanStep step = step_on(kVerbs.at(rng_.below(kVerbs.size())), *leader);
  const bool restarts = step.verb != pause && step.verb != partition;
  inject(step.set(restarts ? Param::restart : Param::length, length));
  after(length + seconds(1), &ConfinedFaults::hit_leader);
}

// The operator sometimes moves leadership first, which must fail no request either.
void ConfinedFaults::restart_next() {
  if (rng_.chance(1, 3)) {
    inject(PlanStep{.verb = Verb::transfer_leadership}.set_index(Param::to,
                                                                 rng_.below(world_.swarm().nodes)));
    return after(kBalancerDelay, &ConfinedFaults::await_restart);
  }
  restarted_ = (restarted_ + 1) % world_.size();
  const Duration downtime = milliseconds(rng_.between(10, 500));
  inject(step_on(Verb::stop, restarted_).set(Param::restart, downtime));
  after(kBalancerDelay, &ConfinedFaults::await_restart);
}

// As the manual says, the operator waits until the node is back in the balancer.
void ConfinedFaults::await_restart() {
  if (!world_.converged()) return after(milliseconds(10), &ConfinedFaults::await_restart);
  after(kBalancerDelay, &ConfinedFaults::restart_next);
}

}  // namespace lockstep::sim
