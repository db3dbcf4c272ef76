// A follower that nobody reads from applies entries that follow each other closely in one job.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class GatheringFollower : public Drama {
 protected:
  // Long enough for nothing else to look like it.
  static constexpr Duration kGather = seconds(3);

  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.node.apply_gather = kGather;
    begin(swarm, 1);
    leader_ = *world->leader();
    follower_ = (leader_ + 1) % 3;
    world->run_for(seconds(20));
  }
  // True: the follower has applied it as soon as it could know.
  bool follows_at_once() {
    EXPECT_TRUE(write(leader_, 1, ++value_));
    world->run_for(milliseconds(200));
    return has_all();
  }
  bool has_all() {
    return world->machine(follower_).node().applied() == world->machine(leader_).node().applied();
  }

  std::size_t leader_ = 0;
  std::size_t follower_ = 0;
  std::int64_t value_ = 0;
};

TEST_F(GatheringFollower, applies_the_first_at_once_and_the_next_when_the_time_is_up) {
  EXPECT_TRUE(follows_at_once());
  EXPECT_FALSE(follows_at_once());
  world->run_for(kGather);
  EXPECT_TRUE(has_all());
}

TEST_F(GatheringFollower, does_not_once_it_is_read_from) {
  EXPECT_TRUE(follows_at_once());
  EXPECT_FALSE(follows_at_once());
  EXPECT_NE(read(follower_, 1, check::Level::none), "");
  world->run_for(milliseconds(50));
  EXPECT_TRUE(has_all());
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(follows_at_once());
}

TEST_F(GatheringFollower, lets_nobody_wait_for_an_index) {
  EXPECT_TRUE(follows_at_once());
  EXPECT_FALSE(follows_at_once());
  bool is_applied = false;
  const LogIndex wanted = world->machine(leader_).node().applied();
  world->machine(follower_).as_step([&](node::Node& node) {
    node.when_applied(wanted, seconds(1), [&](bool applied) { is_applied = applied; });
  });
  world->run_for(milliseconds(50));
  EXPECT_TRUE(is_applied);
}

TEST_F(GatheringFollower, falls_behind_by_a_few_entries_at_most) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(write(leader_, 1, ++value_));
  world->run_for(milliseconds(200));
  EXPECT_LT(world->machine(leader_).node().applied(),
            world->machine(follower_).node().applied() + 16);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
