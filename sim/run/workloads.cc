#include "sim/run/workloads.h"

namespace lockstep::sim {

std::vector<std::string_view> workload_names() {
  std::vector<std::string_view> names;
  for (const Feature& feature : all_features())
    for (const WorkloadRow& row : feature.workloads) names.push_back(row.name);
  return names;
}

std::vector<std::string_view> workloads_of(std::uint64_t seed, const Swarm& swarm) {
  std::vector<std::string_view> names;
  for (const Feature& feature : all_features())
    for (const WorkloadRow& row : feature.workloads)
      if (row.is_drawn(seed, swarm)) names.push_back(row.name);
  return names;
}

const WorkloadRow* find_workload(std::string_view name) {
  for (const Feature& feature : all_features())
    for (const WorkloadRow& row : feature.workloads)
      if (!name.empty() && (row.name == name || row.older_name == name)) return &row;
  return nullptr;
}

}  // namespace lockstep::sim
