#include "host/os/client_memory.h"

#include <sys/resource.h>
#include <algorithm>

#include "host/os/resources.h"

namespace lockstep::host {
namespace {

constexpr std::uint64_t kClientsMin = 256u << 20;

}  // namespace

std::uint64_t address_limit() {
  std::uint64_t bytes = UINT64_MAX;
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0) bytes = std::min<std::uint64_t>(bytes, limit.rlim_cur);
  }
  return bytes;
}

std::uint64_t machine_memory() {
  return std::min(process_resources().memory_bytes, address_limit());
}

std::uint64_t body_bytes_by_limits() {
  return address_limit() / 16;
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
  return std::max(machine / 4, std::min(machine / 2, kClientsMin));
}

std::uint64_t memory_for_write(std::uint64_t machine_bytes) {
  constexpr std::uint64_t kCacheBytes = std::uint64_t{128} << 20U;
  return (machine_bytes - std::min(kCacheBytes, machine_bytes / 4 * 3)) / 2;
}

}  // namespace lockstep::host
