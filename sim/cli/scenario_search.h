// --write-scenario and --find-scenario. A scenario must fail under timing that nobody controls, so
// it is rated by the number of noise seeds under which it fails. --shrink needs only one.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/cli/options.h"
#include "sim/plan/plan.h"
#include "sim/run/run.h"

namespace lockstep::sim {

inline constexpr std::uint64_t kScenarioTrials = 8;

struct FoundScenario {
  Plan scenario;
  std::uint64_t failures = 0;  // Of kScenarioTrials.
  SeedReport run;              // Of the failing seed that it was taken from.
};

// Takes the faults of each failing seed, or those that it drew for --find-scenario, and returns the
// first scenario that fails half of its trials, or else the best. Empty if no seed fails.
std::optional<FoundScenario> find_scenario(const SimOptions& options);

}  // namespace lockstep::sim
