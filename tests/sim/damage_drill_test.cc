// A voter whose last log batch is damaged loses no acknowledged write, however it went down.
#include "sim/features/lifecycle/damage_drill.h"

#include "sim/machine/disk/log_layout.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Ending = LastBatchDamage::Ending;
using Harm = LastBatchDamage::Harm;

class DamagedLastBatch : public MemberDrama {
 protected:
  std::string drill(std::size_t nodes, const LastBatchDamage& damage) {
    begin(nodes);
    hand_over_to(0);
    run_damage_drill(*world, damage, Rng(damage.victim));
    return violation();
  }
};

TEST_F(DamagedLastBatch, is_repaired_before_the_node_votes) {
  for (std::size_t i = 0; i < LastBatchDamage::kEndings * LastBatchDamage::kHarms; ++i) {
    SCOPED_TRACE(i);
    const LastBatchDamage damage{.victim = i % 3,
                                 .ending = static_cast<Ending>(i / LastBatchDamage::kHarms),
                                 .harm = static_cast<Harm>(i % LastBatchDamage::kHarms)};
    EXPECT_EQ(drill(i % 5 == 0 ? 5 : 3, damage), "");
    // A node that has lost the end of its log refuses to start, and gets a new disk.
    const bool is_replaced = damage.harm >= Harm::zeroed_extent;
    EXPECT_NE(world->machine(damage.victim).disk().tampered_with(), is_replaced);
    // A graceful stop takes a snapshot, which may make up for the batch.
    if (damage.ending != Ending::power_loss_after_stop && !is_replaced) {
      EXPECT_EQ(world->repairs(), 1U);
    }
  }
}

TEST_F(DamagedLastBatch, is_repaired_during_a_forced_recovery) {
  EXPECT_EQ(drill(3, {.victim = 1, .forces_recovery = true}), "");
  EXPECT_EQ(world->repairs(), 1U);
  EXPECT_EQ(world->seen(Sign::recovered), 3U);
}

TEST_F(DamagedLastBatch, the_drill_notices_a_node_that_takes_it_for_torn) {
  const BugOn bug(bug_named("end_mark_ignored"));
  EXPECT_TRUE(drill(3, {.victim = 0}).starts_with("damaged node voted")) << violation();
}

TEST_F(DamagedLastBatch, the_drill_notices_an_end_mark_that_is_not_synced) {
  const BugOn bug(bug_named("end_mark_not_synced"));
  EXPECT_NE(drill(3, {.victim = 1, .ending = Ending::power_loss_when_idle}), "");
  EXPECT_NE(drill(3, {.victim = 1, .ending = Ending::power_loss_after_stop}), "");
}

// The holder has no quorum without the damaged node, so it can offer no recent snapshot.
TEST_F(DamagedLastBatch, the_node_says_what_it_waits_for_and_takes_it_from_a_lone_holder) {
  begin(3);
  hand_over_to(0);
  world->crash(2, {}, std::nullopt);
  ASSERT_TRUE(write(0, 1, 7));
  for (const std::size_t each : {0U, 1U}) world->crash(each, {}, std::nullopt);
  SimDisk& disk = world->machine(1).disk();
  const StoredBatch last = stored_batches(disk).back();
  disk.flip_bit(last.file, last.offset + 100, 0);
  for (const std::size_t each : {1U, 2U}) world->start_machine(each);
  world->run_for(seconds(20));
  EXPECT_FALSE(world->leader());
  const auto page =
      world->ask(1, {.method = "GET", .target = "/status", .headers = {}, .body = ""});
  ASSERT_TRUE(page);
  EXPECT_TRUE(page->body.contains("waiting for the damaged Raft log entries")) << page->body;
  world->crash(2, {}, std::nullopt);
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return runs(1) && world->leader(); }, seconds(60))) << violation();
  EXPECT_TRUE(until([&] { return status(1).applied > last.header.first; }));
  EXPECT_EQ(read(1, 1, check::Level::linearizable), "7");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
