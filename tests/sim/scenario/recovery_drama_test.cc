// Dramas of going on after a quorum was lost (raft/peers.json): files that are given again, late,
// wrong, or to some of those they name only.
#include "tests/sim/support/recovery_story.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class RecoveryDrama : public RecoveryStory {
 protected:
  // n1, n2 and n3 are a cluster; n4 has not been started yet.
  void begin_without_the_fourth() {
    Swarm swarm = calm_swarm();
    swarm.nodes = 4;
    world.emplace(1, swarm);
    for (const std::size_t i : {0u, 1u, 2u}) world->start_machine(i);
    ASSERT_TRUE(until([&] { return is_voter(0) && is_voter(1) && is_voter(2); }));
    ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
  }
  void go_through_an_earlier_recovery(std::uint64_t kept);
  bool survivor_keeps_what_it_acknowledged();
  bool replica_keeps_what_was_acknowledged();
};

// The file is still there when the cluster has grown again, and the node is started once more.
TEST_F(RecoveryDrama, file_that_stays_forces_nothing_twice) {
  begin(3);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  for (const std::size_t gone : {1u, 2u}) world->lose_disk(gone, seconds(1000), false);
  start(0, members({0}));
  for (const std::size_t other : {1u, 2u}) world->start_machine(other);
  ASSERT_TRUE(until([&] { return is_voter(1) && is_voter(2) && status(1).ready; }, seconds(20)));
  ASSERT_TRUE(writes(2));
  const ClusterId name = status(1).cluster;
  world->crash(0, {.power = true, .loss = Loss::all}, std::nullopt);
  ASSERT_TRUE(writes(3));
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return runs(0) && status(0).ready; }, seconds(20))) << violation();
  EXPECT_EQ(status(0).cluster, name);
  EXPECT_EQ(core(0).membership().members.size(), 3u);
  EXPECT_EQ(read(0, 1, Level::linearizable), "3");
  EXPECT_TRUE(finishes(0));
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
}

// One of those it names saw less of what came after the first time.
TEST_F(RecoveryDrama, same_file_a_second_time_brings_all_of_them_together) {
  begin_without_the_fourth();
  stop({0, 1, 2});
  const auto file = members({0, 1, 2});
  for (const std::size_t i : {0u, 1u, 2u}) start(i, file);
  for (const std::size_t i : {0u, 1u, 2u}) ASSERT_TRUE(finishes(i)) << violation();
  stop({0});
  world->start_machine(3);
  ASSERT_TRUE(until([&] { return is_voter(3); }, seconds(20))) << world->progress_text();
  const ClusterId first = status(1).cluster;
  stop({1, 2, 3});
  for (const std::size_t i : {0u, 1u, 2u}) start(i, file);
  for (const std::size_t i : {0u, 1u, 2u})
    ASSERT_TRUE(finishes(i)) << i << world->progress_text() << violation();
  EXPECT_TRUE(writes(7));
  EXPECT_EQ(status(0).cluster, status(2).cluster);
  EXPECT_NE(status(0).cluster, first);
  for (const std::size_t i : {0u, 1u, 2u}) EXPECT_EQ(read(i, 1, Level::linearizable), "7");
}

// n3 was not named the first time.
TEST_F(RecoveryDrama, one_that_missed_the_first_recovery_takes_part_in_the_second) {
  begin(3);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  for (const std::size_t i : {0u, 1u}) start(i, members({0, 1}));
  for (const std::size_t i : {0u, 1u}) ASSERT_TRUE(finishes(i)) << violation();
  ASSERT_TRUE(writes(2)) << violation();
  stop({0, 1});
  for (const std::size_t i : {0u, 2u}) start(i, members({0, 2}));
  for (const std::size_t i : {0u, 2u}) ASSERT_TRUE(finishes(i)) << world->progress_text();
  ASSERT_TRUE(writes(3));
  EXPECT_EQ(read(2, 1, Level::linearizable), "3");
}

// n3 was not named the first time, and learns of that from the log, or by an image if that keeps
// but so many entries: it is not what it waits for.
void RecoveryDrama::go_through_an_earlier_recovery(std::uint64_t kept) {
  begin(3);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  start(0, members({0}));
  ASSERT_TRUE(finishes(0));
  ASSERT_TRUE(writes(2));
  world->machine(0).as_step([kept](node::Node& node) { node.snapshot(kept, [](Result<bool>) {}); });
  world->run_for(seconds(1));
  const ClusterId first = status(0).cluster;
  stop({0});
  for (const std::size_t i : {0u, 2u}) start(i, members({0, 2}));
  for (const std::size_t i : {2u, 0u}) ASSERT_TRUE(finishes(i)) << world->progress_text();
  EXPECT_NE(status(2).cluster, first);
  for (const std::size_t i : {2u, 0u}) {
    world->crash(i, {.power = true, .loss = Loss::all}, milliseconds(10));
    ASSERT_TRUE(until([&] { return runs(i) && status(i).ready; }, seconds(20)))
        << violation() << world->progress_text();
  }
  EXPECT_EQ(status(0).cluster, status(2).cluster);
  ASSERT_TRUE(writes(3));
  EXPECT_EQ(read(2, 1, Level::linearizable), "3");
}

TEST_F(RecoveryDrama, entry_of_an_earlier_recovery_ends_none) {
  go_through_an_earlier_recovery(1000);
}

TEST_F(RecoveryDrama, image_of_an_earlier_recovery_ends_none) {
  go_through_an_earlier_recovery(0);
}

// Likewise, and the first recovery was by the same file: n3 had a vote in it, and saw no more of
// it.
TEST_F(RecoveryDrama, who_missed_the_end_of_the_first_follows_to_the_second_by_the_same_file) {
  begin(3);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  const auto file = members({0, 1, 2});
  for (const std::size_t i : {0u, 1u, 2u}) start(i, file);
  ASSERT_TRUE(until([&] { return world->leader().has_value(); }, seconds(20)));
  const std::size_t leader = *world->leader();
  const std::size_t late = (leader + 1) % 3;
  const std::size_t third = (leader + 2) % 3;
  stop({late});
  ASSERT_EQ(core(leader).commit(), core(third).commit());
  for (const std::size_t i : {leader, third}) ASSERT_TRUE(finishes(i));
  ASSERT_TRUE(writes(2));
  stop({leader, third});
  for (const std::size_t i : {0u, 1u, 2u}) start(i, file);
  for (const std::size_t i : {late, leader, third}) ASSERT_TRUE(finishes(i)) << i;
  for (int lives = 0; lives < 2; ++lives) {
    ASSERT_TRUE(until([&] { return status(late).cluster == status(leader).cluster; }));
    world->crash(late, {.power = true, .loss = Loss::all}, milliseconds(10));
    ASSERT_TRUE(until([&] { return runs(late) && status(late).ready; }, seconds(20)))
        << violation() << world->progress_text();
  }
  ASSERT_TRUE(writes(3));
  EXPECT_EQ(read(late, 1, Level::linearizable), "3");
}

// What only one of those named holds is known when he is there.
TEST_F(RecoveryDrama, one_that_is_named_and_late_is_waited_for) {
  begin(3);
  stop({0, 1, 2});
  const auto file = members({0, 1, 2});
  for (const std::size_t i : {0u, 1u}) start(i, file);
  world->run_for(seconds(10));
  EXPECT_TRUE(status(0).recovering);
  EXPECT_TRUE(status(0).waits_for.contains("(not taking part: node n3")) << status(0).waits_for;
  start(2, file);
  for (const std::size_t i : {0u, 1u, 2u}) ASSERT_TRUE(finishes(i)) << world->progress_text();
  ASSERT_TRUE(writes(1));
  for (int lives = 0; lives < 2; ++lives) {
    world->crash(2, {.power = true, .loss = Loss::all}, milliseconds(10));
    ASSERT_TRUE(until([&] { return runs(2) && status(2).ready; }, seconds(20))) << violation();
    EXPECT_EQ(status(2).cluster, status(0).cluster);
  }
}

// Five are a cluster; n4 and n5 are down while n1, n2 and n3 acknowledge more, and n2 and n3 are
// gone for good. True: n1, which is named with n4 and n5, keeps what it has, though it starts last.
bool RecoveryDrama::survivor_keeps_what_it_acknowledged() {
  begin(5);
  hand_over_to(0);
  stop({3, 4});
  EXPECT_TRUE(writes(7));
  stop({0, 1, 2});
  const auto file = members({0, 3, 4});
  for (const std::size_t i : {3u, 4u}) start(i, file);
  world->run_for(seconds(5));
  start(0, file);
  for (const std::size_t i : {0u, 3u, 4u})
    if (!finishes(i)) return false;
  return until([&] { return read(3, 1, Level::linearizable) == "7"; });
}

TEST_F(RecoveryDrama, what_a_named_member_holds_is_not_lost) {
  EXPECT_TRUE(survivor_keeps_what_it_acknowledged()) << violation() << world->progress_text();
}

TEST_F(RecoveryDrama, bug_recovery_by_majority_loses_it) {
  const BugOn bug(bug_named("recovery_by_majority"));
  EXPECT_FALSE(survivor_keeps_what_it_acknowledged());
}

// Two of three voters and a read replica have more than the third voter, and the two are gone.
bool RecoveryDrama::replica_keeps_what_was_acknowledged() {
  Swarm swarm = calm_swarm();
  swarm.nodes = 3;
  swarm.learner = true;
  world.emplace(1, swarm);
  world->start();
  EXPECT_TRUE(set_up(*world, seconds(10))) << violation();
  EXPECT_TRUE(converge(*world, seconds(10))) << violation();
  hand_over_to(0);
  stop({1});
  EXPECT_TRUE(writes(7));
  EXPECT_TRUE(until([&] { return core(3).commit() == core(0).commit(); }));
  stop({0, 2, 3});
  auto file = members({1});
  file.put({id(3), world->machine(3).raft_address(), /*voter=*/false});
  for (const std::size_t i : {1u, 3u}) start(i, file);
  for (const std::size_t i : {1u, 3u})
    if (!finishes(i)) return false;
  EXPECT_TRUE(until([&] { return world->leader() == 1; }, seconds(20))) << world->progress_text();
  return until([&] { return read(1, 1, Level::linearizable) == "7"; });
}

TEST_F(RecoveryDrama, what_a_read_replica_holds_is_not_lost) {
  EXPECT_TRUE(replica_keeps_what_was_acknowledged()) << violation() << world->progress_text();
  EXPECT_FALSE(core(1).membership().is_voter(id(3)));
}

// It leads first, and dies before the entry that names the members is anybody else's (seed
// 40003320).
TEST_F(RecoveryDrama, read_replica_that_dies_while_it_leads_is_heard_again) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 3;
  swarm.learner = true;
  world.emplace(1, swarm);
  world->start();
  ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  // One entry that only the replica holds, and the leader, who is lost.
  hand_over_to(0);
  stop({1, 2});
  EXPECT_FALSE(write(0, 1, 5));
  ASSERT_TRUE(until([&] { return core(3).durable_index() > core(3).commit(); }));
  stop({0, 3});
  auto file = members({1, 2});
  file.put({id(3), world->machine(3).raft_address(), /*voter=*/false});
  for (const std::size_t i : {1u, 2u, 3u}) start(i, file);
  const auto led = [&] {
    return runs(3) && core(3).role() == raft::Role::leader && !core(3).is_recovering() &&
           core(3).durable_index() == core(3).last_index();
  };
  ASSERT_TRUE(until(led, seconds(20))) << world->progress_text();
  ASSERT_LT(core(3).commit(), core(3).last_index());
  world->crash(3, {}, milliseconds(10));
  for (const std::size_t i : {1u, 2u, 3u})
    EXPECT_TRUE(finishes(i)) << violation() << world->progress_text();
}

TEST_F(RecoveryDrama, bug_recovery_by_majority_loses_what_a_replica_holds) {
  const BugOn bug(bug_named("recovery_by_majority"));
  EXPECT_FALSE(replica_keeps_what_was_acknowledged());
}

// n3 was removed, and another machine has its id and its place; the recovery names that one. True:
// the former machine, which is given the same file, votes for a leader.
TEST_F(RecoveryDrama, former_machine_counts_for_nobody_afterwards) {
  begin(3);
  hand_over_to(0);
  world->keep_disk(2);
  remove(0, 2, false);
  ASSERT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
  world->lose_disk(2, milliseconds(50), false);
  ASSERT_TRUE(until([&] { return runs(2) && status(2).ready && is_voter(2); }, seconds(20)));
  ASSERT_TRUE(converge(*world, seconds(5)));
  const raft::Position since = member(2)->since;
  stop({0, 1, 2});
  const auto file = members({0, 1, 2});
  for (const std::size_t i : {0u, 1u, 2u}) start(i, file);
  for (const std::size_t i : {0u, 1u, 2u}) ASSERT_TRUE(finishes(i)) << world->progress_text();
  EXPECT_EQ(core(0).membership().find(id(2))->since, since);
  stop({1});
  ASSERT_TRUE(writes(7));
  stop({0, 2});
  world->roll_back_disk(2, seconds(1000));
  start(1, std::nullopt);
  start(2, file);
  EXPECT_FALSE(until([&] { return world->leader().has_value(); }, seconds(20)));
  EXPECT_GT(status(1).turned_away.former, 0u);
  stop({2});
  world->start_machine(0);
  EXPECT_TRUE(until([&] { return world->leader() == 0; }, seconds(20)))
      << world->progress_text() << violation();
  EXPECT_TRUE(until([&] { return read(1, 1, Level::linearizable) == "7"; }));
}

// It has to be mended before it knows of any recovery.
TEST_F(RecoveryDrama, damaged_log_of_a_named_member_is_mended_by_the_others) {
  begin(3);
  for (std::int64_t value = 1; value <= 5; ++value) ASSERT_TRUE(writes(value));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  const auto log = batches(2);
  ASSERT_GE(log.size(), 3u);
  flip_bit(2, log[log.size() - 2], storage::kBatchHeaderBytes + 15);
  for (const std::size_t i : {0u, 2u}) start(i, members({0, 2}));
  ASSERT_TRUE(world->machine(2).repairing());
  for (const std::size_t i : {0u, 2u}) ASSERT_TRUE(finishes(i)) << world->progress_text();
  ASSERT_TRUE(writes(6));
  EXPECT_EQ(read(2, 1, Level::linearizable), "6");
}

TEST_F(RecoveryDrama, wrong_file_is_mended_by_the_right_one) {
  begin(3);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  auto wrong = members({0});
  wrong.put({NodeId{"n9"}, "n9:4002"});
  start(0, wrong);
  world->run_for(seconds(3));
  EXPECT_TRUE(status(0).recovering) << violation() << world->progress_text();
  stop({0});
  for (const std::size_t i : {0u, 1u}) start(i, members({0, 1}));
  for (const std::size_t i : {0u, 1u}) ASSERT_TRUE(finishes(i)) << violation();
  EXPECT_EQ(read(1, 1, Level::linearizable), "1");
}

TEST_F(RecoveryDrama, wrong_file_that_is_taken_away_was_never_there) {
  begin(3);
  ASSERT_TRUE(converge(*world, seconds(5)));
  hand_over_to(1);
  const ClusterId name = status(0).cluster;
  stop({0});
  auto wrong = members({0});
  wrong.put({NodeId{"n9"}, "n9:4002"});
  start(0, wrong);
  world->run_for(seconds(3));
  stop({0});
  ASSERT_TRUE(writes(1));
  start(0, std::nullopt);
  ASSERT_TRUE(until([&] { return runs(0) && status(0).ready; }, seconds(20))) << violation();
  EXPECT_EQ(status(0).cluster, name);
  EXPECT_EQ(read(0, 1, Level::linearizable), "1");
}

TEST_F(RecoveryDrama, one_that_was_left_out_is_told_so) {
  begin(3);
  ASSERT_TRUE(converge(*world, seconds(5)));
  stop({0, 1, 2});
  for (const std::size_t i : {0u, 1u}) start(i, members({0, 1}));
  for (const std::size_t i : {0u, 1u}) ASSERT_TRUE(finishes(i)) << violation();
  world->start_machine(2);
  ASSERT_TRUE(until([&] { return status(2).waits_for.contains("was recovered into cluster"); },
                    seconds(20)))
      << status(2).waits_for;
  EXPECT_TRUE(status(2).waits_for.contains("empty data directory")) << status(2).waits_for;
  // Which helps.
  world->lose_disk(2, milliseconds(10), false);
  ASSERT_TRUE(until([&] { return runs(2) && is_voter(2) && status(2).ready; }, seconds(20)))
      << violation() << world->progress_text();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
