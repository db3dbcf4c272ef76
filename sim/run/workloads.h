// Finds the workloads of the features. A seed starts those that it draws, and a plan names them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>
#include "sim/world/feature.h"

namespace lockstep::sim {

std::vector<std::string_view> workload_names();
std::vector<std::string_view> workloads_of(std::uint64_t seed, const Swarm& swarm);
// Also accepts the names of earlier releases. Null if there is no such workload.
const WorkloadRow* find_workload(std::string_view name);

}  // namespace lockstep::sim
