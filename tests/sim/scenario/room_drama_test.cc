// Dramas of disks that are too small for what is asked of them: an entry that needs more than there
// is fails for its client, and what comes after it, a deletion above all, goes on.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class RoomDrama : public MemberDrama {
 protected:
  std::string execute(std::size_t machine, const std::string& statement) {
    const auto response = world->ask(machine,
                                     {.method = "POST",
                                      .target = "/db/execute",
                                      .headers = {},
                                      .body = "[\"" + statement + "\"]"},
                                     seconds(20));
    return response ? response->body : "no answer";
  }
  void small_disks(std::uint64_t bytes) {
    for (std::size_t i = 0; i < world->size(); ++i) world->machine(i).disk().set_capacity(bytes);
    // Nodes look at their disks, and tell each other, once a second.
    world->run_for(seconds(3));
  }
  static constexpr const char* kEndless =
      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c) "
      "INSERT INTO kept(b) SELECT zeroblob(1000) FROM c";
};

TEST_F(RoomDrama, an_entry_without_room_fails_and_the_next_ones_go_on) {
  begin(3);
  const std::size_t leader = *world->leader();
  ASSERT_TRUE(execute(leader, "CREATE TABLE kept(b)").contains("rows_affected"));
  small_disks(16u << 20);
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(execute(leader, kEndless).contains("database or disk is full")) << i;
  EXPECT_TRUE(write(leader, 1, 5));
  EXPECT_TRUE(
      execute(leader, "INSERT INTO kept SELECT zeroblob(100000)").contains("rows_affected"));
  EXPECT_TRUE(execute(leader, "DELETE FROM kept").contains("rows_affected"));
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(read(leader, 1, Level::linearizable), "5");
}

// The disks have room for a copy of an eighth of their size in the WAL, but not for five.
TEST_F(RoomDrama, on_a_nearly_full_disk_a_large_write_fails_and_a_large_delete_works) {
  Swarm swarm = calm_swarm();
  swarm.node.database.overlay_pages = 64;
  swarm.node.database.entry_pages = 64;
  swarm.node.held_log_bytes_min = 256u << 10;
  begin(swarm, 1);
  const std::size_t leader = *world->leader();
  ASSERT_TRUE(execute(leader, "CREATE TABLE kept(b)").contains("rows_affected"));
  small_disks(16u << 20);
  const std::string insert = "INSERT INTO kept VALUES(randomblob(500000))";
  int rows = 0;
  for (; execute(leader, insert).contains("rows_affected"); ++rows) {
    ASSERT_LT(rows, 32);
    for (std::size_t i = 0; i < world->size(); ++i)
      world->machine(i).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
    world->run_for(seconds(3));
  }
  ASSERT_GT(rows, 10);
  const std::string refused = execute(leader, insert);
  EXPECT_TRUE(refused.contains("disk is full")) << refused;
  const std::string deleted = execute(leader, "DELETE FROM kept WHERE rowid <= 4");
  EXPECT_TRUE(deleted.contains(R"("rows_affected":4)")) << deleted;
  world->run_for(seconds(3));
  EXPECT_TRUE(execute(leader, insert).contains("rows_affected"));
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
}

TEST_F(RoomDrama, the_log_of_updates_does_not_fill_a_small_disk) {
  begin(1);
  small_disks(16u << 20);
  world->crash(0, {}, milliseconds(10));  // A node fits its limits to the disk when it starts.
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  ASSERT_TRUE(execute(0, "CREATE TABLE kept AS SELECT 0 AS b").contains("results"));
  for (int i = 0; i < 60; ++i) {
    const std::string updated = execute(0, "UPDATE kept SET b = randomblob(400000)");
    ASSERT_TRUE(updated.contains(R"("rows_affected":1)")) << i << ": " << updated;
    world->run_for(milliseconds(300));
  }
}

TEST_F(RoomDrama, bug_room_ignored_stops_all_writes) {
  const BugOn bug(bug_named("room_ignored"));
  begin(3);
  const std::size_t leader = *world->leader();
  ASSERT_TRUE(execute(leader, "CREATE TABLE kept(b)").contains("rows_affected"));
  small_disks(16u << 20);
  const std::string large = "INSERT INTO kept VALUES(randomblob(7000000))";
  EXPECT_FALSE(execute(leader, large).contains("database or disk is full"));
  EXPECT_FALSE(write(leader, 1, 5));
}

// It is there, and answers; what it lacks is room, and nobody may say that it is something else.
TEST_F(RoomDrama, new_node_whose_disk_is_too_small_for_the_image_says_so) {
  begin(3);
  const std::size_t leader = *world->leader();
  const std::size_t small = (leader + 1) % 3;
  ASSERT_TRUE(execute(leader, "CREATE TABLE kept(b)").contains("rows_affected"));
  ASSERT_TRUE(execute(leader,
                      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 8000) "
                      "INSERT INTO kept(b) SELECT zeroblob(1000) FROM c")
                  .contains("8000"));
  for (std::size_t i = 0; i < world->size(); ++i)
    world->machine(i).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
  world->run_for(seconds(1));
  world->machine(small).disk().set_capacity(4u << 20);
  world->lose_disk(small, milliseconds(1), true);
  // For longer than the leader waits for a new node to catch up.
  for (int second = 0; second < 25; ++second) {
    world->run_for(seconds(1));
    if (second < 5) continue;
    EXPECT_TRUE(status(small).waits_for.contains("a snapshot: "))
        << second << ": " << status(small).waits_for;
    EXPECT_FALSE(status(small).waits_for.contains("does not respond")) << status(small).waits_for;
  }
  world->machine(small).disk().set_capacity(1u << 30);
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  EXPECT_EQ(status(small).waits_for, "");
}

// One small disk, a follower's, stops nobody else: it waits for room.
TEST_F(RoomDrama, disk_of_a_minority_does_not_count) {
  begin(3);
  const std::size_t leader = *world->leader();
  ASSERT_TRUE(execute(leader, "CREATE TABLE kept(b)").contains("rows_affected"));
  const std::size_t small = (leader + 1) % 3;
  world->machine(small).disk().set_capacity(16u << 20);
  world->run_for(seconds(3));
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(execute(leader,
                        "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 5000) "
                        "INSERT INTO kept(b) SELECT zeroblob(1000) FROM c")
                    .contains("5000"))
        << i;
  EXPECT_TRUE(write(leader, 1, 5));
  EXPECT_LT(status(small).applied, status(leader).applied);
  world->machine(small).disk().set_capacity(1u << 30);
  ASSERT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_EQ(read(small, 1, Level::linearizable), "5");
}

// Seed 400346: the first entry found no room, and the founder's vote for itself overtook it.
TEST_F(RoomDrama, a_lone_founder_that_dies_behind_a_full_disk_founds_again) {
  constexpr std::uint64_t kOperations = 10;  // of the disk: until it is full, and until the death
  for (std::uint64_t both = 0; both < kOperations * kOperations; ++both) {
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    world.emplace(1, swarm);
    world->start();
    Machine& founder = world->machine(0);
    ASSERT_TRUE(world->run_until(
        [&] { return founder.running() && founder.node().core().last_index() > LogIndex{}; },
        seconds(5)));
    founder.disk().before_each([&founder, left = both / kOperations]() mutable {
      if (left-- == 0) founder.disk().set_full(true, sim::kCopyOnWrite);
    });
    world->run_for(seconds(2));
    founder.disk().set_full(false);
    world->crash_in_job(0, both % kOperations, {}, milliseconds(10));
    world->run_for(seconds(1));
    ASSERT_TRUE(converge(*world, seconds(30))) << both << ": " << violation();
  }
}

// Seeds 150000264 and 150000300: what a node notes beside its vote (that it was let in, that it is
// alone no more) ended it where there was no room to overwrite.
TEST_F(RoomDrama, disks_that_overwrite_nothing_while_the_cluster_forms_end_nobody) {
  for (int ms = 0; ms < 2'000; ms += 100) {
    world.emplace(1, calm_swarm());
    world->start();
    world->run_for(milliseconds(ms));
    for (const std::size_t machine : {1, 0}) {
      world->machine(machine).disk().set_full(true, sim::kCopyOnWrite);
      world->run_for(seconds(1));
      world->machine(machine).disk().set_full(false);
    }
    ASSERT_TRUE(converge(*world, seconds(30))) << ms << ": " << violation();
    EXPECT_EQ(world->starts(), 3u);
  }
}

// Seed 140009986: all frames were copied, so no further checkpoint was due; and only one that
// succeeded opened the door again.
TEST_F(RoomDrama, writes_are_taken_again_after_a_checkpoint_that_found_no_room_at_its_end) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 1;
  swarm.node.checkpoint_wal_bytes = 16u << 10;
  swarm.node.wal_bytes_max = 64u << 10;
  for (int operations = 0; operations < 24; ++operations) {
    begin(swarm, 1);
    SimDisk& disk = world->machine(0).disk();
    world->machine(0).stall(env::LaneKind::image, seconds(3));
    for (int value = 0; write(0, 1, value); ++value) ASSERT_LT(value, 100);
    disk.before_each([&disk, left = operations]() mutable {
      if (left-- == 0) disk.set_full(true, sim::kCopyOnWrite);
    });
    world->run_for(seconds(4));
    disk.before_each([] {});
    disk.set_full(false);
    world->run_for(seconds(2));
    ASSERT_TRUE(write(0, 1, 7)) << operations << ": " << violation();
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
