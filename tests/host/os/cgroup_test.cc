#include "host/os/cgroup.h"

#include <gtest/gtest.h>

#include "tests/host/support/fake_root.h"

namespace lockstep::host {
namespace THIS_FILE {

class Cgroup : public testing::Test {
 protected:
  void use_v2(const std::string& path) {
    root_.put("/proc/self/cgroup", "0::" + path + "\n");
    root_.put("/proc/self/mountinfo",
              "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n");
  }
  // A hybrid layout: the v2 hierarchy is mounted but has no controllers.
  void use_v1(const std::string& path, const std::string& mounted) {
    root_.put("/proc/self/cgroup", "0::/\n5:cpuset:/\n4:memory:" + path +
                                       "\n3:cpu,cpuacct:" + path + "\n2:pids:" + path + "\n");
    std::string table = "41 31 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n";
    for (const std::string name : {"memory", "cpu,cpuacct", "pids", "cpuset"})
      table += "35 31 0:32 " + mounted + " /sys/fs/cgroup/" + name + " ro - cgroup cgroup rw," +
               name + "\n";
    root_.put("/proc/self/mountinfo", table);
  }
  void put(const std::string& name, const std::string& value) {
    root_.put("/sys/fs/cgroup/" + name, value + "\n");
  }
  [[nodiscard]] CgroupLimits limits() const { return read_cgroup_limits(root_.path()); }

  FakeRoot root_;
};

TEST_F(Cgroup, without_proc_there_are_no_limits) {
  EXPECT_FALSE(limits().memory_bytes || limits().millicpus);
}

TEST_F(Cgroup, v2_in_a_namespace_has_its_limits_at_the_mount_point) {
  use_v2("/");
  put("memory.max", "268435456");
  put("cpu.max", "50000 100000");
  EXPECT_EQ(limits().memory_bytes, 268435456u);
  EXPECT_EQ(limits().millicpus, 500u);
}

TEST_F(Cgroup, v2_max_and_garbage_are_no_limits) {
  use_v2("/");
  put("memory.max", "max");
  put("memory.high", "");
  put("cpu.max", "max 100000");
  EXPECT_FALSE(limits().memory_bytes || limits().millicpus);
  put("cpu.max", "1000 0");
  EXPECT_FALSE(limits().millicpus);
}

TEST_F(Cgroup, v2_takes_the_lowest_limit_of_a_service_and_its_slices) {
  use_v2("/db.slice/a:b.service");
  put("db.slice/a:b.service/memory.max", "4000");
  put("db.slice/a:b.service/cpu.max", "150000 100000");
  put("db.slice/memory.max", "3000");
  put("db.slice/cpu.max", "40000 10000");
  put("db.slice/other.service/memory.max", "1");
  EXPECT_EQ(limits().memory_bytes, 3000u);
  EXPECT_EQ(limits().millicpus, 1500u);
  put("db.slice/a:b.service/memory.high", "2000");
  EXPECT_EQ(limits().memory_bytes, 2000u);
}

TEST_F(Cgroup, a_cgroup_outside_the_namespace_does_not_get_the_limits_of_its_root) {
  use_v2("/../other");
  put("memory.max", "1000");
  EXPECT_FALSE(limits().memory_bytes);
}

TEST_F(Cgroup, v1_on_a_host_follows_the_path_of_each_controller) {
  use_v1("/system.slice/db.service", "/");
  put("memory/memory.limit_in_bytes", "9223372036854771712");
  put("memory/system.slice/db.service/memory.limit_in_bytes", "5000");
  put("cpu,cpuacct/system.slice/cpu.cfs_quota_us", "25000");
  put("cpu,cpuacct/system.slice/cpu.cfs_period_us", "100000");
  put("cpu,cpuacct/system.slice/db.service/cpu.cfs_quota_us", "-1");
  put("cpu,cpuacct/system.slice/db.service/cpu.cfs_period_us", "100000");
  EXPECT_EQ(limits().memory_bytes, 5000u);
  EXPECT_EQ(limits().millicpus, 250u);
}

TEST_F(Cgroup, v1_in_a_container_mounts_its_own_cgroup_and_inherits_the_memory_limit) {
  use_v1("/pod\\x2d1/c", "/pod\\134x2d1/c");
  put("memory/memory.limit_in_bytes", "9000");
  EXPECT_EQ(limits().memory_bytes, 9000u);
  put("memory/memory.stat", "cache 5\nhierarchical_memory_limit 7000\ntotal_cache 5");
  EXPECT_EQ(limits().memory_bytes, 7000u);
}

TEST_F(Cgroup, the_mount_of_a_sibling_with_a_shorter_name_is_not_used) {
  use_v1("/docker/abc", "/docker/ab");
  put("memory/memory.limit_in_bytes", "9000");
  EXPECT_FALSE(limits().memory_bytes);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
