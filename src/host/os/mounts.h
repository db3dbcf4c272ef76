// The mount table of this process, from /proc/self/mountinfo (proc(5)).
#pragma once

#include <string>
#include <vector>

namespace lockstep::host {

struct Mount {
  std::string root;     // the directory of the file system that is mounted
  std::string point;    // where it is mounted
  std::string type;     // such as "cgroup2"
  std::string options;  // of the file system, comma-separated
};

// Reads `prefix`/proc/self/mountinfo; tests pass a directory as `prefix`. The list is in mount
// order, and is empty if /proc is not mounted.
std::vector<Mount> read_mounts(const std::string& prefix);

}  // namespace lockstep::host
