// Nodes whose disks have no room for a snapshot beside the database.
#include <vector>

#include "sim/features/storage/small_disk_drill.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Obstacle = SmallDiskRound::Obstacle;
using SourceFault = SmallDiskRound::SourceFault;

class SmallDisks : public MemberDrama {
 protected:
  // Returns the first violation, or "".
  std::string drill(std::size_t nodes, const std::vector<SmallDiskRound>& rounds) {
    Swarm swarm = calm_swarm();
    Rng rng(1);
    configure_small_disk_drill(rng, swarm);
    swarm.nodes = nodes;
    swarm.asks_for_grounds = true;
    swarm.node.image_piece_bytes = 256U << 10U;
    begin(swarm, 1);
    crashes_ = run_small_disk_rounds(*world, rounds);
    return violation();
  }
  void expect_recovery_from_every_step(Crash crash) {
    constexpr unsigned kSteps = 90;
    std::vector<SmallDiskRound> rounds;
    for (unsigned step = 0; step < kSteps; ++step)
      rounds.push_back({.crashes = 1, .crash_after = step, .crash = crash});
    EXPECT_EQ(drill(3, rounds), "");
    // The last rounds end before their crash, so there is no further step.
    EXPECT_GT(crashes_, 40U);
    EXPECT_LT(crashes_, kSteps);
  }

  unsigned crashes_ = 0;
};

TEST_F(SmallDisks, a_stale_node_survives_a_kill_at_every_step) {
  expect_recovery_from_every_step({});
}

TEST_F(SmallDisks, a_stale_node_survives_a_power_loss_at_every_step) {
  expect_recovery_from_every_step({.power = true, .loss = Loss::subset});
}

TEST_F(SmallDisks, a_node_heals_although_its_source_fails) {
  std::vector<SmallDiskRound> rounds;
  for (const bool is_corrupt : {false, true})
    for (const SourceFault fault :
         {SourceFault::dies, SourceFault::dies_and_others_lose_power, SourceFault::has_bad_page})
      rounds.push_back({.is_corrupt = is_corrupt, .source_fault = fault});
  EXPECT_EQ(drill(3, rounds), "");
}

TEST_F(SmallDisks, two_of_five_nodes_heal_at_once) {
  EXPECT_EQ(drill(5, {{.hits_two = true},
                      {.hits_two = true, .source_fault = SourceFault::dies},
                      {.is_corrupt = true, .hits_two = true}}),
            "");
}

TEST_F(SmallDisks, a_node_waits_for_the_operator_and_then_heals) {
  EXPECT_EQ(drill(3, {{.obstacle = Obstacle::too_small},
                      {.obstacle = Obstacle::too_few_copies},
                      {.is_corrupt = true, .obstacle = Obstacle::too_few_copies},
                      {.obstacle = Obstacle::forced_recovery}}),
            "");
}

TEST_F(SmallDisks, two_stale_nodes_do_not_count_each_other) {
  const SmallDiskRound round{.hits_two = true, .obstacle = Obstacle::too_few_copies};
  EXPECT_EQ(drill(5, {round}), "");
  const BugOn bug(bug_named("reuse_counts_stale_copies"));
  EXPECT_TRUE(drill(5, {round}).starts_with("database given up unsafely")) << violation();
}

TEST_F(SmallDisks, the_drill_notices_a_reuse_during_a_forced_recovery) {
  const BugOn bug(bug_named("reuse_during_recovery"));
  EXPECT_TRUE(
      drill(3, {{.obstacle = Obstacle::forced_recovery}}).starts_with("database given up unsafely"))
      << violation();
}

TEST_F(SmallDisks, the_drill_notices_an_alarm_after_a_restart) {
  const BugOn bug(bug_named("resumed_reuse_raises_alarm"));
  EXPECT_TRUE(
      drill(3, {{.crashes = 1, .crash_after = 20}}).starts_with("repair started without a fault"))
      << violation();
}

TEST_F(SmallDisks, the_drill_notices_a_staged_part_that_stays) {
  const BugOn bug(bug_named("oversized_staging_kept"));
  EXPECT_TRUE(drill(3, {{.obstacle = Obstacle::too_small}}).starts_with("resource not released"))
      << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
