// The memory and CPUs that this process may use: the machine's, narrowed by its cgroup and its CPU
// affinity. The kernel applies a cpuset through the affinity mask.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "host/os/cgroup.h"

namespace lockstep::host {

struct Resources {
  std::uint64_t memory_bytes = 0;
  std::string_view memory_source;  // "machine" or "cgroup"
  std::uint64_t millicpus = 0;     // 1000 is one CPU
  std::string_view cpu_source;     // "machine", "affinity" or "cgroup"
  unsigned schedulable_cpus = 1;   // in the affinity mask

  // `millicpus` rounded up to whole CPUs.
  [[nodiscard]] unsigned cpus() const { return static_cast<unsigned>((millicpus + 999) / 1000); }
  // The number of reads that run at the same time: cpus(), but at least 2. Beyond 8, each needs
  // 256 MiB of memory.
  [[nodiscard]] unsigned concurrent_reads() const;
  // The number of further reads that run while reads wait for the disk: one for each 128 MiB of
  // memory, between 6 and 16.
  [[nodiscard]] unsigned overflow_reads() const;
  // The number of threads for HTTP under load: three quarters of cpus(), and at most 8. With two
  // CPUs there is none, because the thread switches cost as much as the thread gains.
  [[nodiscard]] unsigned io_threads() const;
};

struct MachineResources {
  std::uint64_t memory_bytes = 0;
  unsigned online_cpus = 1;
  unsigned schedulable_cpus = 1;
};

Resources limit_resources(const MachineResources& machine, const CgroupLimits& cgroup);

// This process's resources at the first call; a later change takes a restart. Any thread.
const Resources& process_resources();

// The lines to log at start if the resources are too small for a node, or for its -max-memory.
std::vector<std::string> resource_warnings(const Resources& resources, std::uint64_t max_memory);

// The object `runtime.limits` of GET /status.
std::string resources_json(const Resources& resources);

}  // namespace lockstep::host
