// ConfinedFaults injects the faults of an availability seed (sim/world/availability.h) that hit a
// node: any fault of one follower, the loss of the leader of a cluster that is otherwise healthy,
// or a rolling restart.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/rng.h"
#include "sim/faults/fault_injector.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class ConfinedFaults {
 public:
  // `world` and `recorder`, which may be null, outlive it.
  ConfinedFaults(World& world, PlanRecorder* recorder);
  // Does nothing unless the seed disturbs a node. No fault begins after `until`.
  void start(TimePoint until);

 private:
  void after(Duration pause, void (ConfinedFaults::*next)());
  void hit_follower();
  void hit_leader();
  void await_proposal();
  void lose_leader();
  void restart_next();
  void await_restart();
  PlanStep follower_fault(std::size_t machine, Duration length);
  void inject(const PlanStep& step);

  World& world_;
  FaultInjector injector_;
  Rng rng_;
  TimePoint until_{};
  std::size_t restarted_ = 0;  // The machine that a rolling restart has stopped last.
};

}  // namespace lockstep::sim
