#include "host/os/resources.h"

#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "api/json/json_object.h"

namespace lockstep::host {
namespace {

// One write may take 192 MiB in SQLite, beside the 256 MiB budget for clients and the node itself.
constexpr std::uint64_t kRecommendedMemoryBytes = 512u << 20;
constexpr unsigned kConcurrentReadsMin = 2;
constexpr unsigned kReadsWithAnyMemory = 8;
constexpr std::uint64_t kOverflowReadsMin = 6;
// Each one has two files open, and host/os/descriptors.cc reserves about a hundred for the node.
constexpr std::uint64_t kOverflowReadsMax = 16;
constexpr unsigned kIoThreadsMax = 8;

MachineResources read_machine_resources() {
  MachineResources machine;
  machine.memory_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                         static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  machine.online_cpus = static_cast<unsigned>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
  // Room for 8,192 CPUs, the most that Linux supports.
  std::array<cpu_set_t, 8192 / CPU_SETSIZE> mask{};
  machine.schedulable_cpus = ::sched_getaffinity(0, sizeof mask, mask.data()) == 0
                                 ? static_cast<unsigned>(CPU_COUNT_S(sizeof mask, mask.data()))
                                 : machine.online_cpus;
  return machine;
}

}  // namespace

unsigned Resources::concurrent_reads() const {
  // Each one means two workers with their own page caches, and a container may have far less memory
  // than its machine's CPUs suggest.
  constexpr std::uint64_t kMemoryPerRead = std::uint64_t{256} << 20U;
  const auto most = std::max<std::uint64_t>(kReadsWithAnyMemory, memory_bytes / kMemoryPerRead);
  return std::clamp(cpus(), kConcurrentReadsMin, static_cast<unsigned>(most));
}

unsigned Resources::overflow_reads() const {
  constexpr std::uint64_t kMemoryPerRead = std::uint64_t{128} << 20U;
  return static_cast<unsigned>(
      std::clamp(memory_bytes / kMemoryPerRead, kOverflowReadsMin, kOverflowReadsMax));
}

unsigned Resources::io_threads() const {
  return cpus() <= 2 ? 0 : std::min(cpus() * 3 / 4, kIoThreadsMax);
}

Resources limit_resources(const MachineResources& machine, const CgroupLimits& cgroup) {
  Resources resources{
      .memory_bytes = machine.memory_bytes,
      .memory_source = "machine",
      .millicpus = std::uint64_t{machine.schedulable_cpus} * 1000,
      .cpu_source = machine.schedulable_cpus < machine.online_cpus ? "affinity" : "machine",
      .schedulable_cpus = machine.schedulable_cpus};
  if (cgroup.memory_bytes && *cgroup.memory_bytes < resources.memory_bytes) {
    resources.memory_bytes = *cgroup.memory_bytes;
    resources.memory_source = "cgroup";
  }
  if (cgroup.millicpus && *cgroup.millicpus < resources.millicpus) {
    resources.millicpus = *cgroup.millicpus;
    resources.cpu_source = "cgroup";
  }
  return resources;
}

const Resources& process_resources() {
  static const Resources kResources =
      limit_resources(read_machine_resources(), read_cgroup_limits(""));
  return kResources;
}

std::vector<std::string> resource_warnings(const Resources& resources, std::uint64_t max_memory) {
  std::vector<std::string> warnings;
  const std::string memory =
      fmt::format(fmt::runtime(resources.memory_source == "cgroup"
                                   ? "the cgroup limits this process to {} MiB of memory"
                                   : "this machine has {} MiB of memory"),
                  resources.memory_bytes >> 20);
  if (resources.memory_bytes < kRecommendedMemoryBytes)
    warnings.push_back(fmt::format(
        "{}. A large request can get the node killed for lack of memory; give it at least {} MiB",
        memory, kRecommendedMemoryBytes >> 20));
  if (max_memory > resources.memory_bytes)
    warnings.push_back(
        fmt::format("-max-memory is {} MiB, but {}. Under load the node can be killed before it "
                    "refuses requests; lower -max-memory",
                    max_memory >> 20, memory));
  if (resources.millicpus < 1000)
    warnings.push_back(
        fmt::format("the cgroup limits this process to {} CPUs. Throttling can delay heartbeats "
                    "and cause elections; give it at least 1 CPU, or raise -raft-heartbeat-timeout",
                    static_cast<double>(resources.millicpus) / 1000));
  return warnings;
}

std::string resources_json(const Resources& resources) {
  return api::JsonObject()
      .number("concurrent_reads", resources.concurrent_reads())
      .text("cpu_source", resources.cpu_source)
      .number("memory_bytes", resources.memory_bytes)
      .text("memory_source", resources.memory_source)
      .number("millicpus", resources.millicpus)
      .print();
}

}  // namespace lockstep::host
