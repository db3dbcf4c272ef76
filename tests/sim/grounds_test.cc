// Negative controls of the oracles that ask for grounds: each sees its mistake in a world without
// faults, where that has no consequence yet.
#include <gtest/gtest.h>

#include "base/bugs.h"
#include "sim/clients/client.h"
#include "sim/clients/final/finale.h"

namespace lockstep::sim {
namespace THIS_FILE {

// The rule that is broken; empty: none.
std::string verdict_with(Bug bug) {
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = swarm.tries_power_losses = true;
  swarm.node.checkpoint_wal_bytes = 16u << 10;
  swarm.think_max = milliseconds(20);
  switch_bug_on(bug);
  World world(1, swarm);
  Record record;
  Client client(world, record, 0);
  world.start();
  if (converge(world, seconds(10)) && set_up(world, seconds(10))) {
    client.start(world.now() + seconds(2));
    world.run_for(seconds(3));
  }
  switch_bug_on(Bug::none);
  return world.violations().any() ? world.violations().first()->rule : "";
}

TEST(Grounds, a_sound_node_has_them) {
  EXPECT_EQ(verdict_with(Bug::none), "");
}

TEST(Grounds, an_early_acknowledgement_is_reported_as_one) {
  EXPECT_EQ(verdict_with(bug_named("ack_before_commit")), "write acknowledged before commit");
}

TEST(Grounds, a_read_without_a_round_is_seen_though_it_is_right) {
  EXPECT_EQ(verdict_with(bug_named("read_without_quorum")), "read without quorum confirmation");
}

TEST(Grounds, an_early_acknowledgement_is_seen_though_nobody_dies) {
  EXPECT_EQ(verdict_with(bug_named("append_ack_before_sync")), "invalid append acknowledgement");
}

TEST(Grounds, a_missing_sync_is_seen_though_no_power_fails) {
  EXPECT_EQ(verdict_with(bug_named("main_not_synced")), "node cannot start after power loss");
  EXPECT_EQ(verdict_with(bug_named("log_not_synced")), "state not durable across power loss");
}

// After all have restarted, a new leader knows of no commit until its own first one.
TEST(Grounds, a_new_leader_makes_no_voter_of_a_learner_that_has_told_it_nothing) {
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = swarm.learner = true;
  swarm.node.join_interval = milliseconds(10);
  World world(1, swarm);
  world.start();
  ASSERT_TRUE(converge(world, seconds(10)));
  constexpr std::size_t kLearner = 3;
  world.on_start = [](std::size_t, node::NodeOptions& options) { options.voter = true; };
  world.on_new_leader.listen([&world](std::size_t) {
    for (std::size_t i = 0; i < world.size(); ++i) {
      const Duration sync = milliseconds(i == kLearner ? 1'000 : 200);
      world.machine(i).set_disk_speed({.sync_min = sync, .sync_max = sync});
    }
    world.start_machine(kLearner);
  });
  world.crash(kLearner, {}, std::nullopt);
  for (std::size_t i = 0; i < kLearner; ++i) world.crash(i, {}, milliseconds(1));
  const auto votes = [&world] {
    const auto leader = world.leader();
    return leader && world.machine(*leader).node().core().membership().is_voter(NodeId{"n4"});
  };
  EXPECT_TRUE(world.run_until(votes, seconds(20)));
  EXPECT_FALSE(world.violations().any()) << world.violations().first()->text;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
