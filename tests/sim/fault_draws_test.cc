// One fault's draws do not depend on the other faults.
#include "sim/world/fault_draws.h"

#include <gtest/gtest.h>

#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(FaultDraws, further_fault_takes_its_share_of_turns_and_changes_no_other) {
  Swarm few;
  few.weight_of(Fault::pause) = 5;
  few.weight_of(Fault::clog) = 10;
  Swarm more = few;
  more.weight_of(Fault::kill) = 5;
  FaultDraws before(Rng(1));
  FaultDraws after(Rng(1));
  int taken = 0;
  for (int turn = 0; turn < 4'000; ++turn) {
    const Fault earlier = before.choose(few.faults);
    const Fault chosen = after.choose(more.faults);
    ASSERT_TRUE(few.draws(earlier));
    ASSERT_TRUE(chosen == earlier || chosen == Fault::kill) << "turn " << turn;
    if (chosen == Fault::kill) ++taken;
  }
  EXPECT_NEAR(taken, 1'000, 100);
}

TEST(FaultDraws, generator_depends_only_on_the_seed_and_the_name) {
  FaultDraws draws(Rng(7));
  const auto of_kill = draws.of(Fault::kill).next();
  const auto of_pause = draws.of(Fault::pause).next();
  EXPECT_NE(of_kill, of_pause);
  EXPECT_EQ(of_pause, Rng(7).derive("pause").next());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
