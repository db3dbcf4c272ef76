// Dramas of rot that nobody reads: the scrub finds it, and has it mended, before it meets rot on
// another replica.
#include "sql/checksum/page_sums.h"
#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class ScrubDrama : public StorageDrama {
 protected:
  void start_cluster(std::size_t nodes, Duration interval) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.node.scrub_interval = interval;
    begin(swarm, 1);
    fill();
  }
  // Rows that are long enough to have pages of their own, all in the main file.
  void fill() {
    for (std::int64_t key = 10; key < 200; ++key)
      ASSERT_TRUE(write(*world->leader(), key, key)) << violation();
    ASSERT_TRUE(converge(*world, seconds(10)));
    snapshot_everywhere();
  }
  std::uint64_t pages(std::size_t number) {
    return world->machine(number).disk().contents("db.sqlite").value_or("").size() / 4096;
  }
  // Under the running node.
  void rot(std::size_t number, std::uint64_t page) {
    ASSERT_LE(page, pages(number));
    world->expect_difference(number);
    world->machine(number).disk().flip_bit("db.sqlite", (page - 1) * 4096 + 2048, 3);
  }
  std::uint64_t findings(std::size_t number) {
    return runs(number) ? status(number).scrub.findings : 0;
  }
  // What stands in the files, not what memory says of them.
  bool is_whole(std::size_t number, std::size_t like) {
    const auto file = [&](std::size_t each) {
      return world->machine(each).disk().contents("db.sqlite").value_or("");
    };
    const std::string a = file(number);
    const std::string b = file(like);
    return a.size() == b.size() && a.substr(4096) == b.substr(4096);
  }
};

TEST_F(ScrubDrama, rot_in_a_cold_page_is_found_and_mended_by_nothing_else) {
  for (const bool scrubs : {false, true}) {
    start_cluster(3, scrubs ? seconds(60) : Duration{});
    const std::size_t rotten = follower();
    const std::size_t whole = 3 - rotten - *world->leader();
    ASSERT_TRUE(is_whole(rotten, whole));
    rot(rotten, pages(rotten));
    world->run_for(seconds(70));
    EXPECT_EQ(world->repairs(), scrubs ? 1u : 0u);
    EXPECT_EQ(is_whole(rotten, whole), scrubs);
    ASSERT_TRUE(until([&] { return runs(rotten) && status(rotten).ready; })) << violation();
    EXPECT_EQ(violation(), "");
  }
}

// At different pages of two replicas of three, the leader's among them. Whoever is asked for an
// image and finds his own copy damaged leaves at once, so both may be away for some seconds; the
// third one has all that they lack.
TEST_F(ScrubDrama, two_replicas_of_three_that_rot_are_both_mended) {
  start_cluster(3, seconds(60));
  const std::size_t leader = *world->leader();
  const std::size_t other = follower();
  const std::size_t whole = 3 - leader - other;
  rot(leader, pages(leader));
  rot(other, pages(other) - 1);
  EXPECT_TRUE(
      until([&] { return world->repairs() >= 2 && runs(leader) && runs(other); }, seconds(120)));
  EXPECT_EQ(world->repairs(), 2u);
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  EXPECT_TRUE(is_whole(leader, whole));
  EXPECT_TRUE(is_whole(other, whole));
  EXPECT_TRUE(write(*world->leader(), 1, 1));
  EXPECT_EQ(violation(), "");
}

// No page is what its sum says, as in a file of somebody else's (lockstep-chaos swarm
// --seed=30581).
TEST_F(ScrubDrama, a_wrong_bit_in_every_page_is_damage_and_no_foreign_file) {
  for (const std::uint64_t within : {0u, 18u, 1'000u, 4'095u}) {
    start_cluster(3, seconds(60));
    const std::size_t rotten = follower();
    const std::size_t whole = 3 - rotten - *world->leader();
    world->crash(rotten, {}, std::nullopt);
    world->expect_difference(rotten);
    for (std::uint64_t page = 0; page < pages(rotten); ++page)
      world->machine(rotten).disk().flip_bit("db.sqlite", page * 4096 + within, 1);
    world->start_machine(rotten);
    ASSERT_TRUE(until([&] { return world->repairs() == 1 && runs(rotten); }, seconds(120)))
        << within << ": " << violation();
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    EXPECT_TRUE(is_whole(rotten, whole));
  }
}

// Nobody could mend it: it serves what it has, and says what it found.
TEST_F(ScrubDrama, a_lone_node_says_what_it_found_and_goes_on) {
  start_cluster(1, seconds(30));
  rot(0, pages(0));
  ASSERT_TRUE(until([&] { return findings(0) > 0; }, seconds(60)));
  EXPECT_NE(status(0).scrub.last_finding.find("db.sqlite: page"), std::string::npos)
      << status(0).scrub.last_finding;
  world->run_for(seconds(30));
  EXPECT_TRUE(runs(0));
  EXPECT_TRUE(write(0, 1, 7));
  EXPECT_EQ(read(0, 1, check::Level::linearizable), "7");
}

TEST_F(ScrubDrama, small_files_are_mended_from_memory) {
  start_cluster(1, seconds(30));
  SimDisk& disk = world->machine(0).disk();
  disk.flip_bit("vote", 4096 + 20, 0);
  disk.flip_bit("manifest", 20, 0);
  for (const char* sums : {"sums-0", "sums-1"}) disk.flip_bit(sums, 100, 0);
  // One may have been under way, and past them.
  const std::uint64_t passes = status(0).scrub.passes;
  ASSERT_TRUE(until([&] { return status(0).scrub.passes >= passes + 2; }, seconds(100)));
  EXPECT_EQ(findings(0), 2u) << status(0).scrub.last_finding;
  // What was the last copy of anything is no more, and a start finds all it needs.
  disk.flip_bit("vote", 20, 0);
  disk.flip_bit("manifest", 4096 + 20, 0);
  world->crash(0, {}, std::nullopt);
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return runs(0) && status(0).ready; })) << violation();
  EXPECT_EQ(read(0, 10, check::Level::linearizable), "10");
}

// Entries that a snapshot covers are needed no more.
TEST_F(ScrubDrama, a_damaged_batch_of_the_log_is_left_behind) {
  start_cluster(3, seconds(30));
  const std::size_t rotten = follower();
  for (std::int64_t key = 10; key < 30; ++key) ASSERT_TRUE(write(*world->leader(), key, 1));
  ASSERT_TRUE(converge(*world, seconds(10)));
  const auto log = batches(rotten);
  ASSERT_GT(log.size(), 5u);
  flip_bit(rotten, log[log.size() - 3], storage::kBatchHeaderBytes + 15);
  ASSERT_TRUE(until([&] { return findings(rotten) > 0; }, seconds(60))) << violation();
  EXPECT_NE(status(rotten).scrub.last_finding.find("raft log"), std::string::npos);
  world->run_for(seconds(1));
  world->crash(rotten, {}, std::nullopt);
  world->start_machine(rotten);
  EXPECT_TRUE(runs(rotten)) << "no repair";
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(world->repairs(), 0u);
  EXPECT_EQ(violation(), "");
}

TEST_F(ScrubDrama, a_file_that_is_gone_is_named) {
  for (const bool is_log : {false, true}) {
    start_cluster(1, seconds(60));
    const std::string name = is_log ? batches(0).back().file : "db.sqlite";
    ASSERT_TRUE(world->machine(0).disk().remove(name));
    ASSERT_TRUE(until([&] { return findings(0) > 0; }, seconds(70)));
    EXPECT_TRUE(status(0).scrub.last_finding.contains("deleted or truncated: " + name));
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
