// The settings of a plan: the names of the parts of a Swarm that affect a replay. Settings that
// depend on each other form a group, and a group returns to its defaults as a whole.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sim/plan/plan.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

// Sets the plan's nodes, and its settings to those in which `swarm` differs from the defaults.
void store_settings(Swarm swarm, Plan& plan);
// The configuration of the plan's run, with whatever its steps require.
// Errc::invalid: "line N: " and the setting or workload that is unknown or out of range.
Result<Swarm> plan_swarm(const Plan& plan);

// The groups that can return to their defaults without making the plan's run invalid.
std::vector<std::string_view> resettable_groups(const Plan& plan);
void reset_group(Plan& plan, std::string_view group);
// The group injects faults at random, such as message loss.
bool injects_faults(std::string_view group);

// The fault steps, plus one for each group of settings that injects faults.
std::size_t count_faults(const Plan& plan);
// The operation steps, plus the requests that the plan's workloads sent when it was recorded.
std::size_t count_operations(const Plan& plan);

}  // namespace lockstep::sim
