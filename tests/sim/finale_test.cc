// The final dump of a run allows for a full read queue, but not for one that stays full.
#include "sim/run/seed/finale.h"

#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class FinalDump : public Drama {
 protected:
  void fill_read_queue_for(Duration span) {
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    swarm.node.pending_reads_max = 2;
    begin(swarm, 1);
    world->machine(0).stall(env::LaneKind::read, span);
    const api::Request request = dump_request("SELECT 1", check::Level::none);
    for (int i = 0; i < 8; ++i) world->clients().send(0, request, 2 * span, [](const Exchange&) {});
    world->run_for(milliseconds(100));
    ASSERT_EQ(world->ask(0, request).value().body, "too many reads are waiting\n");
  }
};

TEST_F(FinalDump, waits_until_the_read_queue_has_room) {
  ASSERT_NO_FATAL_FAILURE(fill_read_queue_for(seconds(2)));
  EXPECT_TRUE(read_tables(*world, 0));
  EXPECT_EQ(violation(), "");
}

TEST_F(FinalDump, fails_if_the_read_queue_stays_full) {
  ASSERT_NO_FATAL_FAILURE(fill_read_queue_for(seconds(60)));
  EXPECT_FALSE(read_tables(*world, 0));
  EXPECT_EQ(violation(), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
