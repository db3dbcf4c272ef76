// ConfinedFaults injects the faults of an availability seed (sim/world/availability.h) that hit a
// node: any fault of one follower, or the loss of the leader of a cluster that is otherwise
// healthy.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/rng.h"
#include "sim/run/replay/fault_injector.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class ConfinedFaults {
 public:
  // `world` and `recorder`, which may be null, outlive it.
  ConfinedFaults(World& world, PlanRecorder* recorder);
  // Does nothing unless the seed disturbs a follower or the leader. No fault begins after `until`.
  void start(TimePoint until);

 private:
  void after(Duration pause, void (ConfinedFaults::*next)());
  void hit_follower();
  void hit_leader();
  PlanStep follower_fault(std::size_t machine, Duration length);
  void inject(const PlanStep& step);

  World& world_;
  FaultInjector injector_;
  Rng rng_;
  TimePoint until_{};
};

}  // namespace lockstep::sim
