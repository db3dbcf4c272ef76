#include "host/os/cgroup.h"

#include <algorithm>
#include <fstream>
#include <ranges>
#include <string_view>
#include <vector>

#include "host/os/mounts.h"

namespace lockstep::host {
namespace {

using CgroupValue = std::optional<std::uint64_t>;

bool lists_controller(const std::string& list, std::string_view controller) {
  return ("," + list + ",").contains("," + std::string(controller) + ",");
}

struct CgroupMembership {
  bool is_v2 = false;
  std::string path;
};

// A controller that a v1 hierarchy holds is absent from the v2 hierarchy.
std::optional<CgroupMembership> find_membership(const std::string& prefix,
                                                std::string_view controller) {
  std::optional<CgroupMembership> unified;
  std::ifstream file(prefix + "/proc/self/cgroup");
  // ID:CONTROLLERS:PATH, where the path may contain colons.
  for (std::string id, controllers, path; std::getline(file, id, ':') &&
                                          std::getline(file, controllers, ':') &&
                                          std::getline(file, path);) {
    if (lists_controller(controllers, controller)) return CgroupMembership{false, path};
    if (id == "0") unified = CgroupMembership{true, path};
  }
  return unified;
}

// The directories of this process's cgroup and of its ancestors, each with a trailing slash.
std::vector<std::string> cgroup_directories(const std::string& prefix,
                                            const std::vector<Mount>& mounts,
                                            std::string_view controller) {
  const auto member = find_membership(prefix, controller);
  if (!member) return {};
  const std::string path = member->path == "/" ? "/" : member->path + "/";
  // The kernel shows a cgroup outside the process's cgroup namespace as "/../name".
  if (path.starts_with("/../")) return {};
  // A later mount hides an earlier one at the same place.
  for (const Mount& mount : std::views::reverse(mounts)) {
    const bool has_controller =
        member->is_v2 ? mount.type == "cgroup2"
                      : mount.type == "cgroup" && lists_controller(mount.options, controller);
    const std::string root = mount.root == "/" ? "/" : mount.root + "/";
    if (!has_controller || !path.starts_with(root)) continue;
    const std::string below = path.substr(root.size() - 1);
    std::vector<std::string> directories;
    for (std::size_t end = 0; end != std::string::npos; end = below.find('/', end + 1))
      directories.push_back(prefix + mount.point + below.substr(0, end + 1));
    return directories;
  }
  return {};
}

// "max" (v2) and -1 (v1) mean that there is no limit.
CgroupValue next_limit(std::istream& file) {
  std::int64_t value = 0;
  if (file >> value && value > 0) return static_cast<std::uint64_t>(value);
  return std::nullopt;
}

CgroupValue limit_in_file(const std::string& path) {
  std::ifstream file(path);
  return next_limit(file);
}

// Cgroup v1 also reports the limit of ancestors that a container cannot see.
CgroupValue inherited_memory_limit(const std::string& directory) {
  std::ifstream file(directory + "memory.stat");
  for (std::string word; file >> word;)
    if (word == "hierarchical_memory_limit") return next_limit(file);
  return std::nullopt;
}

CgroupValue cpu_quota(const std::string& directory) {
  std::ifstream v2(directory + "cpu.max");
  const CgroupValue quota = v2 ? next_limit(v2) : limit_in_file(directory + "cpu.cfs_quota_us");
  const CgroupValue period = v2 ? next_limit(v2) : limit_in_file(directory + "cpu.cfs_period_us");
  if (!quota || !period) return std::nullopt;
  return std::max<std::uint64_t>(*quota * 1000 / *period, 1);
}

void lower_to(CgroupValue& limit, CgroupValue other) {
  if (other && (!limit || *other < *limit)) limit = other;
}

}  // namespace

CgroupLimits read_cgroup_limits(const std::string& prefix) {
  const std::vector<Mount> mounts = read_mounts(prefix);
  CgroupLimits limits;
  for (const std::string& directory : cgroup_directories(prefix, mounts, "memory")) {
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"})
      lower_to(limits.memory_bytes, limit_in_file(directory + name));
    lower_to(limits.memory_bytes, inherited_memory_limit(directory));
  }
  for (const std::string& directory : cgroup_directories(prefix, mounts, "cpu"))
    lower_to(limits.millicpus, cpu_quota(directory));
  return limits;
}

}  // namespace lockstep::host
