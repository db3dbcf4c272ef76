// FaultInjector carries out the fault steps of a plan in a World. The nemesis of a seed and the
// replay of a plan both inject through it, so a recorded fault does the same when it is replayed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/faults/message_faults.h"
#include "sim/faults/recorder.h"
#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class FaultInjector {
 public:
  // Both outlive it. `recorder` may be null.
  FaultInjector(World& world, PlanRecorder* recorder) : world_(world), recorder_(recorder) {}

  // Injects the fault now, and schedules its end. The step's time and trigger are not looked at.
  void inject(const PlanStep& step, const Cause& cause = {});
  // Carries out an `end` step.
  void end(const PlanStep& step);
  MessageFaults& messages() { return messages_; }
  // The machine that gets the damage that is meant for `machine`, so that a majority stays intact.
  std::size_t damageable(std::size_t machine);
  // Why inject() would do nothing now, if the node or the leader that the step needs is missing.
  [[nodiscard]] std::optional<std::string> obstacle(const PlanStep& step, const Cause& cause) const;

  void heal_links_after(Duration span);

 private:
  World& world_;
  PlanRecorder* recorder_;
  MessageFaults messages_{world_};
  std::uint64_t cuts_ = 0;
  std::vector<std::size_t> damaged_;
};

// The generator that decides what a `corrupt` step damages. Saved plans may give a number of draws
// to skip.
Rng corruption_rng(std::uint64_t seed, std::uint64_t skip);

// Whether the step follows the moment just before its node opens the disk.
bool precedes_opening(const PlanStep& step, const Cause& cause);

}  // namespace lockstep::sim
