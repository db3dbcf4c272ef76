// Who may answer a read that no round confirms: the oracle is shown nodes that may, and nodes that
// may not.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class StandingDrama : public Drama {
 protected:
  // Of an answer that the machine would give from its own state now.
  std::string objection(std::size_t machine, StandingOracle::Asked asked) {
    asked = world->standing().ask(world->now(), world->machine(machine), asked);
    world->run_for(milliseconds(100));
    return world->standing().objection(world->machine(machine), asked).value_or("");
  }
  void isolate(std::size_t machine) {
    for (std::size_t other = 0; other < world->size(); ++other) {
      if (other == machine) continue;
      world->network().set_cut(machine, other, true);
      world->network().set_cut(other, machine, true);
    }
  }
};

TEST_F(StandingDrama, weak_reads_are_the_leaders) {
  begin(3);
  const std::size_t leader = *world->leader();
  EXPECT_EQ(objection(leader, {.weak = true}), "");
  EXPECT_EQ(objection((leader + 1) % 3, {.weak = true}),
            "a voter that is not the leader served a weak read");
  isolate(leader);
  world->run_for(seconds(2));
  EXPECT_EQ(objection(leader, {.weak = true}), "a voter that is not the leader served a weak read");
}

TEST_F(StandingDrama, a_follower_that_is_cut_off_is_not_fresh) {
  begin(3);
  const std::size_t follower = (*world->leader() + 1) % 3;
  const StandingOracle::Asked fresh{.freshness = milliseconds(500), .strict = true};
  EXPECT_EQ(objection(follower, fresh), "");
  isolate(follower);
  world->run_for(seconds(1));
  EXPECT_EQ(
      objection(follower, fresh),
      "the read has freshness=500ms, but the node had no contact with the leader in that time");
  EXPECT_EQ(objection(follower, {}), "");
}

TEST_F(StandingDrama, a_follower_that_lags_is_as_fresh_as_its_lag) {
  begin(3);
  const std::size_t leader = *world->leader();
  const std::size_t follower = (leader + 1) % 3;
  const auto is_stale = [&](const std::string& freshness) {
    const std::string target = "/db/query?q=SELECT+1&level=none&freshness_strict&freshness=";
    const auto response = world->ask(
        follower, {.method = "GET", .target = target + freshness, .headers = {}, .body = {}});
    return response.value().body.contains("stale read");
  };
  world->run_for(milliseconds(500));
  world->machine(follower).stall(env::LaneKind::apply, seconds(3));
  ASSERT_TRUE(write(leader, 1, 1));
  world->run_for(seconds(1));
  EXPECT_FALSE(is_stale("2s"));
  EXPECT_TRUE(is_stale("500ms"));
  EXPECT_NE(objection(follower, {.freshness = milliseconds(500), .strict = true}), "");
  world->run_for(seconds(3));
  EXPECT_FALSE(is_stale("500ms"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
