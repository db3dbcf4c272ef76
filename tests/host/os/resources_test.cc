#include "host/os/resources.h"

#include <gtest/gtest.h>

#include "host/os/client_memory.h"

namespace lockstep::host {
namespace THIS_FILE {

constexpr std::uint64_t kMiB = 1u << 20;
constexpr MachineResources kMachine{
    .memory_bytes = 8192 * kMiB, .online_cpus = 64, .schedulable_cpus = 64};

Resources limited_to(std::uint64_t memory_mib, std::uint64_t millicpus) {
  return limit_resources(kMachine, {memory_mib * kMiB, millicpus});
}

TEST(Resources, a_limit_above_the_machine_has_no_effect) {
  EXPECT_EQ(resources_json(limited_to(9000, 100'000)),
            R"({"concurrent_reads":32,"cpu_source":"machine","memory_bytes":8589934592,)"
            R"("memory_source":"machine","millicpus":64000})");
}

TEST(Resources, a_cpu_quota_is_rounded_up_to_readers) {
  EXPECT_EQ(limited_to(1024, 2500).concurrent_reads(), 3u);
  EXPECT_EQ(limited_to(1024, 100).concurrent_reads(), 2u);
  EXPECT_EQ(limited_to(1024, 100).cpu_source, "cgroup");
}

TEST(Resources, at_least_eight_reads_can_wait_for_the_disk) {
  EXPECT_EQ(limited_to(256, 100).concurrent_reads() + limited_to(256, 100).overflow_reads(), 8u);
  EXPECT_EQ(limited_to(1024, 100).overflow_reads(), 8u);
  EXPECT_EQ(limited_to(8192, 100).overflow_reads(), 16u);
}

TEST(Resources, affinity_counts_when_it_is_below_the_quota) {
  const Resources pinned = limit_resources({kMiB, 64, 4}, {{}, 6000});
  EXPECT_EQ(pinned.concurrent_reads(), 4u);
  EXPECT_EQ(pinned.io_threads(), 3u);
  EXPECT_EQ(limited_to(1024, 2000).io_threads(), 0u);
  EXPECT_EQ(pinned.cpu_source, "affinity");
}

TEST(Resources, only_less_than_512_mib_or_one_cpu_is_warned_of) {
  EXPECT_TRUE(resource_warnings(limited_to(512, 1000), 256 * kMiB).empty());
  const auto warnings = resource_warnings(limited_to(511, 250), 512 * kMiB);
  ASSERT_EQ(warnings.size(), 3u);
  EXPECT_TRUE(warnings[0].starts_with("the cgroup limits this process to 511 MiB"));
  EXPECT_TRUE(warnings[1].starts_with("-max-memory is 512 MiB"));
  EXPECT_TRUE(warnings[2].contains("0.25 CPUs"));
}

TEST(Resources, clients_never_get_more_than_half_of_the_memory) {
  EXPECT_EQ(memory_for_clients(128 * kMiB), 64 * kMiB);
  EXPECT_EQ(memory_for_clients(768 * kMiB), 256 * kMiB);
  EXPECT_EQ(memory_for_clients(4096 * kMiB), 1024 * kMiB);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
