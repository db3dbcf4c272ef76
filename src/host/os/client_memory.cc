#include "host/os/client_memory.h"

#include <unistd.h>

#include <sys/resource.h>
#include <algorithm>
#include <fstream>

namespace lockstep::host {
namespace {

constexpr std::uint64_t kClientsMin = 256u << 20;
// Of a control group, in its second version and in its first. Inside a container they are its own.
constexpr const char* kLimits[] = {"/sys/fs/cgroup/memory.max",
                                   "/sys/fs/cgroup/memory/memory.limit_in_bytes"};

std::uint64_t address_limit() {
  std::uint64_t bytes = UINT64_MAX;
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0) bytes = std::min<std::uint64_t>(bytes, limit.rlim_cur);
  }
  return bytes;
}

}  // namespace

std::uint64_t machine_memory() {
  std::uint64_t bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  for (const char* name : kLimits) {
    std::uint64_t limit = 0;
    // The word "max" is no number, and no limit.
    if (std::ifstream(name) >> limit) bytes = std::min(bytes, limit);
  }
  return std::min(bytes, address_limit());
}

std::uint64_t body_bytes_by_limits() {
  return address_limit() / 16;
}

std::uint64_t spare_threads_by_limits() {
  constexpr std::uint64_t kAddressesEach = 36u << 20;  // most of it a stack
  std::uint64_t threads = address_limit() / kAddressesEach;
  if (rlimit limit{}; ::getrlimit(RLIMIT_NPROC, &limit) == 0)
    threads = std::min<std::uint64_t>(threads, limit.rlim_cur);
  for (const char* name : {"/sys/fs/cgroup/pids.max", "/sys/fs/cgroup/pids/pids.max"})
    if (std::uint64_t limit = 0; std::ifstream(name) >> limit) threads = std::min(threads, limit);
  return threads / 4;
}

std::string doubt_about_limits() {
  // Stacks and heaps that are hardly used, what one entry may hold, and entries on their way.
  constexpr std::uint64_t kNeededBytes = 1536u << 20;
  if (address_limit() >= kNeededBytes) return "";
  return "ulimit -v or -d limits this process to " + std::to_string(address_limit() >> 20) +
         " MiB. Below 1536 MiB a large write can crash the node, and crash it again on replay at "
         "every restart";
}

std::string file_size_limit_warning() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return "";
  return "ulimit -f (LimitFSIZE under systemd) limits files to " + std::to_string(limit.rlim_cur) +
         " bytes. When a data file reaches that size, the node refuses writes as if the disk were "
         "full";
}

std::uint64_t memory_for_clients(std::uint64_t machine) {
  return std::max(machine / 4, kClientsMin);
}

}  // namespace lockstep::host
