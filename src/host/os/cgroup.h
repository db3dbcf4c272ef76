// The limits that control groups (v1, v2 or a mix) place on this process.
//
// The process's cgroup is looked up in /proc/self/cgroup and located through the mount table, so
// this works inside a cgroup namespace (containers) and outside one (systemd's MemoryMax=). Each
// limit is the lowest of that cgroup and all its visible ancestors.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::host {

// A member is empty if there is no such limit, or if its file cannot be read.
struct CgroupLimits {
  // The lower of memory.max and memory.high. Cgroup v1 reports "no limit" as almost 2^63.
  std::optional<std::uint64_t> memory_bytes;
  std::optional<std::uint64_t> millicpus;  // the CPU quota; 1000 is one CPU
};

// `prefix` is put before every path; tests pass a directory.
CgroupLimits read_cgroup_limits(const std::string& prefix);

}  // namespace lockstep::host
