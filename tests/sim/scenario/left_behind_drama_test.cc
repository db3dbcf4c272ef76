// Dramas of nodes that are left behind by what the others go through meanwhile: what their folders
// say is of before that, and they find their way back all the same.
#include "storage/meta/vote_file.h"
#include "tests/sim/support/recovery_story.h"

namespace lockstep::sim {
namespace THIS_FILE {

class LeftBehind : public RecoveryStory {
 protected:
  // Entries travel one by one, so that there is time to be killed in between.
  void begin_slowly() {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.node.raft.message_bytes_max = 64;
    swarm.node.raft.inflight_bytes_max = 64;
    begin(swarm, 1);
  }
  bool is_ready(std::size_t machine) { return runs(machine) && status(machine).ready; }
};

// The cluster went through a recovery, which gave it another name, and lets a new node in. That one
// is killed while its log is still of before the recovery.
TEST_F(LeftBehind, newcomer_whose_log_does_not_reach_the_recovery_yet) {
  begin_slowly();
  for (int value = 1; value <= 40; ++value) ASSERT_TRUE(writes(value));
  ASSERT_TRUE(converge(*world, seconds(5)));
  const ClusterId before = status(0).cluster;
  stop({0, 1, 2});
  start(0, members({0}));
  ASSERT_TRUE(finishes(0));
  ASSERT_TRUE(writes(50));
  world->lose_disk(1, milliseconds(10), false);
  ASSERT_TRUE(until([&] {
    return runs(1) && core(1).durable_index() > LogIndex{3} &&
           core(1).membership().cluster == before;
  }));
  world->crash(1, {}, milliseconds(50));
  world->run_for(milliseconds(200));
  EXPECT_TRUE(until([&] { return is_ready(1) && is_voter(1); }, seconds(30))) << violation();
}

// What the log names as the way out where nobody else has the data.
TEST_F(LeftBehind, node_without_its_vote_file_goes_on_by_a_recovery) {
  enum class Way { alone, together, after_a_start_cut_short };
  for (const Way way : {Way::alone, Way::together, Way::after_a_start_cut_short}) {
    SCOPED_TRACE(static_cast<int>(way));
    const bool alone = way != Way::together;
    begin(3);
    ASSERT_TRUE(writes(1));
    ASSERT_TRUE(converge(*world, seconds(5)));
    stop({0, 1, 2});
    SimDisk& disk = world->machine(1).disk();
    ASSERT_TRUE(disk.remove("vote"));
    if (way == Way::after_a_start_cut_short) {
      ASSERT_TRUE(storage::VoteFile::open(disk, id(1)));
    }
    const auto file = alone ? members({1}) : members({0, 1, 2});
    if (!alone) start(0, file);
    if (!alone) start(2, file);
    start(1, file);
    ASSERT_TRUE(finishes(1)) << status(1).waits_for;
    ASSERT_TRUE(until([&] { return is_ready(1); }, seconds(30))) << status(1).waits_for;
    const LogIndex last = core(1).last_index();
    world->run_for(seconds(10));
    EXPECT_LE(core(1).last_index() - last, 3u) << "it asks for the same again and again";
    EXPECT_TRUE(writes(2));
  }
}

// Whoever was set aside is to vote again, whatever restarts come between, and without a -join list.
TEST_F(LeftBehind, voter_that_was_set_aside_when_all_were_killed) {
  begin_slowly();
  hand_over_to(0);
  world->on_start = [](std::size_t, node::NodeOptions& options) { options.join.clear(); };
  world->keep_disk(2);
  for (int value = 1; value <= 20; ++value) ASSERT_TRUE(write(0, 1, value));
  world->roll_back_disk(2, milliseconds(50));
  ASSERT_TRUE(until([&] {
    return runs(2) && core(2).membership().find(id(2)) && !core(2).membership().is_voter(id(2)) &&
           core(2).durable_index() >= core(2).membership_index();
  }));
  ASSERT_FALSE(is_voter(2));
  for (const std::size_t each : {0u, 1u, 2u}) world->crash(each, {}, milliseconds(50));
  ASSERT_TRUE(until([&] { return world->leader().has_value(); }, seconds(20)));
  EXPECT_TRUE(until([&] { return is_voter(2); }, seconds(60))) << world->progress_text();
}

// A removal was under way when another voter lost its disk: whoever holds it in his log needs the
// one that has nothing, and without him the third is no majority. Both say so, and what they say
// helps.
TEST_F(LeftBehind, removal_under_way_when_another_voter_loses_its_disk) {
  begin(3);
  hand_over_to(1);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  for (const std::size_t other : {0u, 2u}) world->network().set_cut(1, other, true);
  world->change_member(0, Membership::none, 1);
  ASSERT_TRUE(until([&] {
    return core(1).membership().find(id(0)) == nullptr &&
           core(1).durable_index() >= core(1).membership_index();
  }));
  world->lose_disk(2, milliseconds(50), false);
  world->crash(1, {}, milliseconds(50));
  world->network().heal(false);
  for (const std::size_t each : {0u, 1u}) {
    SCOPED_TRACE(each);
    EXPECT_TRUE(until([&] {
      return runs(each) &&
             status(each).waits_for.contains("node n3 is running but has lost its data") &&
             status(each).waits_for.contains("raft/peers.json");
    })) << status(each).waits_for;
  }
  world->run_for(seconds(20));
  ASSERT_FALSE(world->leader()) << "two of three are there, but one of them needs the third";
  stop({0, 1});
  const auto file = members({0, 1});
  start(0, file);
  start(1, file);
  ASSERT_TRUE(finishes(0)) << status(0).waits_for;
  ASSERT_TRUE(finishes(1)) << status(1).waits_for;
  EXPECT_EQ(read(0, 1, check::Level::linearizable), "1");
  EXPECT_TRUE(until([&] { return is_ready(2) && is_voter(2); }, seconds(30)))
      << status(2).waits_for;
}

// One voter is left, which needs nobody else to decide; those that were away are told all the same.
TEST_F(LeftBehind, who_was_away_when_one_voter_was_left_is_let_in_again) {
  begin(3);
  hand_over_to(0);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  for (const std::size_t each : {2u, 1u}) {
    world->crash(each, {}, std::nullopt);
    remove(0, each, true);
    ASSERT_TRUE(until([&] { return removals_.size() == 3 - each; }));
    ASSERT_TRUE(removals_.back()) << removals_.back().error().text;
  }
  ASSERT_EQ(core(0).membership().voter_count(), 1u);
  ASSERT_TRUE(writes(2));
  for (const std::size_t each : {1u, 2u}) world->start_machine(each);
  EXPECT_TRUE(converge(*world, seconds(30))) << status(1).waits_for << status(2).waits_for;
}

// The file counts, not what the log says of those that it names.
TEST_F(LeftBehind, file_that_names_a_removed_member) {
  begin(3);
  hand_over_to(0);
  ASSERT_TRUE(converge(*world, seconds(5)));
  remove(0, 2, false);
  ASSERT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(until([&] { return status(2).removed; }));
  stop({0, 1, 2});
  const auto file = members({0, 1, 2});
  for (const std::size_t each : {0u, 1u, 2u}) start(each, file);
  for (const std::size_t each : {0u, 1u, 2u})
    ASSERT_TRUE(finishes(each)) << each << ": " << status(each).waits_for;
  EXPECT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_EQ(read(2, 1, check::Level::linearizable), "1");
}

// n3 was removed while it was away, and has a new place since, which it has not taken: the one that
// it was counts for nobody. The others say that they wait for it, and what to do.
TEST_F(LeftBehind, file_that_names_who_is_not_let_in_again_yet) {
  begin(3);
  hand_over_to(0);
  ASSERT_TRUE(writes(1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  world->crash(2, {}, std::nullopt);
  remove(0, 2, false);
  ASSERT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
  const raft::Position last{core(0).last_index(), core(0).term()};
  world->machine(0).as_step([this, last](node::Node& node) {
    node.change_membership(
        id(2), raft::Member{.id = id(2), .address = "n3:4002", .voter = false, .since = last},
        [](Status) {});
  });
  ASSERT_TRUE(until([&] {
    return core(1).membership().find(id(2)) && core(1).durable_index() == core(0).last_index();
  }));
  stop({0, 1});
  for (const std::size_t each : {0u, 1u, 2u}) start(each, members({0, 1, 2}));
  for (const std::size_t each : {0u, 1u}) {
    SCOPED_TRACE(each);
    ASSERT_TRUE(until([&] {
      return runs(each) && status(each).waits_for.contains("must not list removed nodes") &&
             status(each).waits_for.contains("(not taking part: node n3 at n3:4002)");
    })) << status(each).waits_for;
  }
  world->run_for(seconds(10));
  ASSERT_FALSE(world->leader());
  stop({0, 1, 2});
  for (const std::size_t each : {0u, 1u}) start(each, members({0, 1}));
  for (const std::size_t each : {0u, 1u}) ASSERT_TRUE(finishes(each)) << status(each).waits_for;
  EXPECT_EQ(read(0, 1, check::Level::linearizable), "1");
}

// Whoever is there or not, in whatever order members go, down to a single voter: all find together.
TEST_F(LeftBehind, members_that_go_while_machines_fail) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.network.loss_per_10k = 500;
    begin(swarm, seed);
    Rng story(seed);
    for (int step = 0; step < 20; ++step) {
      const std::size_t whom = story.below(3);
      const Duration restart(story.below(1'000'000'000));
      if (story.chance(1, 2))
        world->crash(whom, {.power = true, .loss = Loss::all}, restart);
      else
        world->change_member(whom, static_cast<Membership>(story.below(3)));
      world->run_for(Duration(story.below(400'000'000)));
    }
    world->heal();
    ASSERT_TRUE(converge(*world, seconds(90))) << violation();
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
