// Replays a plan: the run of a seed with the plan's faults and operations in place of drawn ones.
//
// A plan stays a valid fault schedule when the code has changed and the run takes another course.
// Its steps move with the moment at which the cluster is ready, node names follow the leader, a
// step whose event never comes is dropped, and the fault model's limits on damage apply again.
// SeedReport::warnings lists the steps that were dropped, redirected or without effect.
#pragma once

#include <optional>
#include <string>

#include "sim/plan/plan.h"
#include "sim/run/run.h"

namespace lockstep::sim {

class UserWorkload;

// Deterministic, like run_seed(). With `give_up`, the run ends without a verdict that long after
// the plan's `heal`. Precondition: plan_swarm(plan) succeeds. With `workload`, the operations are
// its transactions, and its check_plan() must succeed.
SeedReport run_plan(const Plan& plan, const RunOptions& options,
                    std::optional<Duration> give_up = {}, const UserWorkload* workload = nullptr);

// Runs a scenario with `seed` as its noise. SeedReport::swarm is empty, or names the step whose
// leader or event did not come.
SeedReport run_scenario(Plan scenario, std::uint64_t seed, const RunOptions& options);

// The value of SeedReport::swarm for a replay.
std::string describe_plan(const Plan& plan);
// One line on whether the replay was the recorded run, and if not, where they first differ. Empty
// if the plan has no hash. `report` must come from a run with a recorder.
std::string compare_with_recording(const Plan& plan, const SeedReport& report);

}  // namespace lockstep::sim
