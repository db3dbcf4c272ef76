// A scenario is a plan that means the same in the simulator and on real nodes. It has three nodes,
// its steps name roles and wait for each other, and its faults last until an `end` step. This is
// the translation between such a plan and the JSON of a scenario file (docs/testing/chaos.md):
//
//   {"story": 1, "steps": [                                     0.000 ready
//     {"after_ms": 250, "do": "isolate", "who": "leader"},      0.450 partition leader for=forever
//     {"when": "new leader", "after_ms": 100, "do": "mend"}]}   0.450 await_leader
//                                                               0.550 end what=partitions
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

// It has only `ready` and `heal`.
Plan empty_scenario();
// Adds one step of a scenario file: it waits for a new leader if `awaits_leader`, and then for
// `after`. A fault gets the length `forever`.
void add_scenario_step(Plan& scenario, PlanStep step, Duration after, bool awaits_leader = false);

// Errc::invalid: what is wrong, and in which step and line.
Result<Plan> parse_scenario(std::string_view json);
// Reads either format.
Result<Plan> parse_plan_or_scenario(std::string_view text);
// Precondition: add_scenario_step() made the steps. Every release reads the result.
std::string scenario_json(const Plan& scenario);
// The value of "do" for a step of a scenario, and for the `end` step of a group.
std::string_view scenario_action(const PlanStep& step);
std::string_view scenario_action(FaultGroup group);

}  // namespace lockstep::sim
