// The causes that CallWatch accepts for the errors of the real client.
#include "sim/features/client/call_watch.h"

#include <gtest/gtest.h>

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
  const TimePoint before = world->now();
  world->run_for(seconds(1));
  EXPECT_FALSE(watch.explains_lost_state("lost", before));
  begin_recovery();
  EXPECT_TRUE(watch.explains_lost_state("lost", before));
  finish_recovery();
  EXPECT_TRUE(watch.explains_lost_state("lost", before));
  world->run_for(seconds(1));
  EXPECT_FALSE(watch.explains_lost_state("lost", world->now()));
}

TEST_F(WatchedThread, a_stored_response_without_a_baton_explains_lost_state_only_after_a_fault) {
  const client::Answer replay{
      .status = 200,
      .headers = {{"x-lockstep-node", "n1"}, {"x-lockstep-replayed", "true"}},
      .body = R"({"baton":null,"results":[]})"};
  world->run_for(seconds(10));
  real_client::CallWatch watch(*world);
  const TimePoint before = world->now();
  watch.note_request(0, {});
  watch.note_response({}, replay, {});
  EXPECT_FALSE(watch.explains_lost_state("lost", before));
  world->crash(0, {}, milliseconds(10));
  EXPECT_TRUE(watch.explains_lost_state("lost", before));
}

TEST_F(WatchedThread, a_forced_recovery_explains_an_unknown_outcome_before_it_has_finished) {
  constexpr char kReplaced[] = "cluster 1 was replaced by cluster 2";
  real_client::CallWatch watch(*world);
  watch.note_failure();
  EXPECT_NE(watch.objection_to_unknown(kReplaced, seconds(30)), "");
  begin_recovery();
  EXPECT_EQ(watch.objection_to_unknown(kReplaced, seconds(30)), "");
  EXPECT_NE(watch.objection_to_unknown("timed out", seconds(30)), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
