// What a graceful stop with -shutdown-delay does for a statement that outlasts the delay.
#include <optional>
#include <string>

#include "tests/sim/support/write_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class StopWithStatements : public WriteDrama {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.life.shutdown_delay = seconds(5);
    begin_with_table(swarm);
  }
  std::string outcome_of_a_write_of_eight_seconds() {
    world->machine(leader_).stall(env::LaneKind::execute, seconds(8));
    const Reply reply = send(leader_, kSmall);
    world->stop(leader_, false, std::nullopt);
    return outcome(reply);
  }
  bool exits_within(Duration bound) {
    return until([&] { return !world->machine(leader_).alive(); }, bound);
  }
};

TEST_F(StopWithStatements, the_leader_finishes_a_write_of_eight_seconds) {
  EXPECT_EQ(outcome_of_a_write_of_eight_seconds(), "ok");
  EXPECT_TRUE(exits_within(seconds(1))) << violation();
}

TEST_F(StopWithStatements, the_write_fails_if_the_stop_does_not_wait) {
  const BugOn bug(bug_named("stop_cuts_long_statement"));
  EXPECT_NE(outcome_of_a_write_of_eight_seconds(), "ok");
}

TEST_F(StopWithStatements, a_request_that_runs_no_statement_is_finished_too) {
  world->stop(leader_, false, std::nullopt);
  const auto response = world->ask(leader_,
                                   {.method = "GET",
                                    .target = "/db/query?q=A&level=none&min_index=999&timeout=8s",
                                    .headers = {},
                                    .body = ""},
                                   seconds(20));
  EXPECT_EQ(response.value().body, "timeout waiting for min_index\n");
}

TEST_F(StopWithStatements, an_endless_write_extends_the_delay_by_five_seconds) {
  begin_endless();
  world->stop(leader_, false, std::nullopt);
  world->run_for(milliseconds(9'900));
  EXPECT_EQ(world->leader(), leader_);
  EXPECT_TRUE(exits_within(seconds(4))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
