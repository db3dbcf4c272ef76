// The causes that CallWatch accepts for the errors of the real client.
#include "sim/features/client/call_watch.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

// The watched thread gets no response, so it knows of a new cluster only from another thread.
class WatchedThread : public Drama {
 protected:
  void SetUp() override { begin(1); }
  void begin_recovery() { world->recover_all({milliseconds(10)}); }
  void finish_recovery() {
    ASSERT_TRUE(
        world->run_until([&] { return !world->raft_oracle().allows_recovery(); }, seconds(30)));
  }
};

TEST_F(WatchedThread, a_forced_recovery_explains_lost_state_only_for_the_connections_that_met_it) {
  real_client::CallWatch watch(*world);
  const std::uint64_t before = watch.troubles();
  world->run_for(seconds(1));
  EXPECT_FALSE(watch.has_trouble_since(before));
  begin_recovery();
  EXPECT_TRUE(watch.has_trouble_since(before));
  finish_recovery();
  EXPECT_TRUE(watch.has_trouble_since(before));
  EXPECT_FALSE(watch.has_trouble_since(watch.troubles()));
}

TEST_F(WatchedThread, a_forced_recovery_explains_an_unknown_outcome_before_it_has_finished) {
  constexpr char kReplaced[] = "cluster 1 was replaced by cluster 2";
  real_client::CallWatch watch(*world);
  watch.begin_call();
  watch.note_failure();
  EXPECT_NE(watch.objection_to_unknown(kReplaced, seconds(30)), "");
  begin_recovery();
  EXPECT_EQ(watch.objection_to_unknown(kReplaced, seconds(30)), "");
  EXPECT_NE(watch.objection_to_unknown("timed out", seconds(30)), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
