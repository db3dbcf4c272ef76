// What /debug/vars says of those who ask to be members.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using JoinsCounted = MemberDrama;

// The first of two has stepped down by then, and may not be the next to lead.
TEST_F(JoinsCounted, a_start_counts_once_at_the_node_that_is_asked_whoever_leads) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    begin(2, seed);
    ASSERT_EQ(status(0).joins.asked, 1u);
    world->crash(1, {}, std::nullopt);
    ASSERT_TRUE(until([&] { return core(0).role() != raft::Role::leader; }));
    world->start_machine(1);
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
    EXPECT_EQ(status(0).joins.asked, 2u) << seed;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
