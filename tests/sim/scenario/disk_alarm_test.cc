// What the metrics say of disk space must agree with what happens to clients' writes.
#include "sim/clients/requests.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class DiskAlarm : public MemberDrama {
 protected:
  static constexpr std::uint64_t kDiskBytes = 24U << 20U;

  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.node.held_log_bytes_min = 256U << 10U;
    begin(swarm, 1);
    ASSERT_TRUE(works("CREATE TABLE kept(b)"));
    resize_disks(kDiskBytes);
  }
  void resize_disks(std::uint64_t bytes) {
    for (std::size_t i = 0; i < world->size(); ++i) world->machine(i).disk().set_capacity(bytes);
    world->run_for(seconds(3));
  }
  std::string ask(const api::Request& request) {
    return world->ask(*world->leader(), request, seconds(20)).value().body;
  }
  // Afterwards the nodes have compacted their logs, and have looked at their disks.
  bool works(const std::string& sql) {
    response_ = ask(http_request("POST", "/db/execute", "[\"" + sql + "\"]"));
    world->run_for(seconds(1));
    for (std::size_t i = 0; i < world->size(); ++i)
      world->machine(i).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
    world->run_for(seconds(3));
    return !response_.contains("error") && !response_.contains("full");
  }
  bool insert(int bytes) {
    return works("INSERT INTO kept VALUES (randomblob(" + std::to_string(bytes) + "))");
  }
  // A single refusal may come from a WAL that has not been checkpointed yet.
  void fill(int bytes) {
    for (int refusals = 0; refusals < 3;) refusals = insert(bytes) ? 0 : refusals + 1;
  }
  bool is_raised() {
    return ask(http_request("GET", "/metrics")).contains("\nlockstep_disk_full 1");
  }
  node::DiskStatus disk() { return status(*world->leader()).disk; }

  std::string response_;
};

TEST_F(DiskAlarm, lasts_through_a_failover_and_ends_after_a_delete) {
  fill(700'000);
  EXPECT_TRUE(response_.contains("larger than the nodes' disks allow")) << response_;
  EXPECT_TRUE(is_raised());
  world->crash(*world->leader(), {.power = true}, seconds(2));
  world->run_for(seconds(5));
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  const Term term = status(0).term;
  EXPECT_TRUE(is_raised());
  {
    const BugOn bug(bug_named("full_disk_needs_refusal"));
    world->run_for(seconds(2));
    EXPECT_FALSE(is_raised());
  }
  ASSERT_TRUE(works("DELETE FROM kept WHERE rowid <= 3")) << response_;
  EXPECT_FALSE(is_raised());
  EXPECT_TRUE(insert(700'000)) << response_;
  EXPECT_EQ(status(0).term, term);
}

TEST_F(DiskAlarm, is_raised_while_larger_writes_fail_on_a_nearly_full_disk) {
  fill(1'900'000);
  EXPECT_TRUE(is_raised());
  resize_disks(2 * kDiskBytes);
  EXPECT_FALSE(is_raised());
}

TEST_F(DiskAlarm, ignores_an_oversized_write_on_a_healthy_disk) {
  ASSERT_FALSE(insert(6'000'000));
  EXPECT_TRUE(response_.contains("the write changes more than")) << response_;
  EXPECT_FALSE(is_raised());
  const BugOn bug(bug_named("oversized_write_raises_alarm"));
  ASSERT_FALSE(insert(6'000'000));
  EXPECT_TRUE(is_raised());
}

TEST_F(DiskAlarm, warns_before_a_vacuum_fails_and_names_a_size_that_suffices) {
  EXPECT_EQ(disk().capacity_warning, "");
  bool has_warned = false;
  while (works("VACUUM")) {
    ASSERT_TRUE(insert(700'000)) << response_;
    has_warned = !disk().capacity_warning.empty();
  }
  EXPECT_TRUE(has_warned);
  resize_disks(disk().needed_bytes + (100U << 10U));
  EXPECT_EQ(disk().capacity_warning, "");
  EXPECT_TRUE(works("VACUUM")) << response_;
}

TEST_F(DiskAlarm, advises_a_vacuum_once_the_pages_in_use_fit) {
  while (disk().capacity_warning.empty()) ASSERT_TRUE(insert(700'000)) << response_;
  EXPECT_TRUE(disk().capacity_warning.contains("or vacuumed safely")) << disk().capacity_warning;
  for (int row = 2; row <= 8; ++row)
    ASSERT_TRUE(works("DELETE FROM kept WHERE rowid = " + std::to_string(row))) << response_;
  EXPECT_FALSE(disk().capacity_warning.contains("vacuumed")) << disk().capacity_warning;
  EXPECT_TRUE(disk().capacity_warning.contains("Run VACUUM")) << disk().capacity_warning;
  ASSERT_TRUE(works("VACUUM")) << response_;
  EXPECT_EQ(disk().capacity_warning, "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
