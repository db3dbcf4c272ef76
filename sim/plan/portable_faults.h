// Makes a scenario (scenario.h) from the faults of a recorded plan.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

// The faults of a plan that a scenario can express. Each names one node or the role `all`, and has
// its duration in Param::length. Times are scaled to the default election timeout.
struct PortableFaults {
  std::vector<PlanStep> random;  // The plan's loss and duplication of messages.
  std::vector<PlanStep> timed;
  std::vector<std::string> omitted;  // What else the plan has.
};
PortableFaults portable_faults(const Plan& plan);
// One to three such faults, which may overlap.
std::vector<PlanStep> draw_portable_faults(Rng rng);

// `faults` is any selection of portable faults, in the order of their times.
Plan scenario_of(std::span<const PlanStep> faults);

}  // namespace lockstep::sim
