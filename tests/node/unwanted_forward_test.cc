// A request that a follower has passed on ends with its client, also when nobody leads any more.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using UnwantedForward = Drama;

TEST_F(UnwantedForward, does_not_wait_for_a_leader) {
  begin(2);
  const std::size_t leader = *world->leader();
  world->crash(leader, {}, std::nullopt);
  const auto demand = std::make_shared<sql::Demand>();
  std::optional<Errc> told;
  world->machine(1 - leader).as_step([&](node::Node& node) {
    node.forward({}, seconds(3600), [&](const auto& reply) { told = reply.error().code; }, demand);
  });
  world->run_for(seconds(10));
  ASSERT_FALSE(told);
  demand->end();
  world->run_for(milliseconds(100));
  EXPECT_EQ(told, Errc::timeout);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
