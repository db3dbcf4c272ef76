// The recovery lifts odd limits, but only after it has looked for what a restart would hide.
#include "sim/run/recovery.h"

#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class RecoveryFromFaults : public Drama {
 protected:
  unsigned status_of_a_read_behind_eight_others() {
    world->machine(0).stall(env::LaneKind::read, seconds(1));
    const api::Request request = dump_request("SELECT 1", check::Level::none);
    for (int i = 0; i < 8; ++i)
      world->clients().send(0, request, seconds(2), [](const Exchange&) {});
    world->run_for(milliseconds(100));
    return world->ask(0, request).value().status;
  }

  void keep_writing() {
    world->clients().send(0, make_request({.act = Act::increment}, 1, seconds(1), false),
                          seconds(1), [](const Exchange&) {});
    world->queue().after(milliseconds(200), [this] { keep_writing(); });
  }
};

TEST_F(RecoveryFromFaults, ends_with_the_limits_of_production) {
  Swarm swarm = calm_swarm();
  swarm.node.pending_reads_max = 2;
  begin(swarm, 1);
  EXPECT_EQ(status_of_a_read_behind_eight_others(), 503U);
  ASSERT_TRUE(recover_from_faults(*world) && converge(*world, seconds(10))) << violation();
  EXPECT_EQ(status_of_a_read_behind_eight_others(), 200U);
}

TEST_F(RecoveryFromFaults, finds_a_stuck_node_that_the_restart_would_cure) {
  begin(3);
  world->machine(2).hold_applier(true);
  EXPECT_FALSE(recover_from_faults(*world));
  EXPECT_TRUE(violation().starts_with("no progress")) << violation();
}

TEST_F(RecoveryFromFaults, finds_a_log_that_keeps_growing) {
  begin(1);
  keep_writing();
  EXPECT_FALSE(recover_from_faults(*world));
  EXPECT_TRUE(violation().contains("the log kept growing")) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
