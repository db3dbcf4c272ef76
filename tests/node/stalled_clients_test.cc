// Clients that take nothing of their long answers wait alone.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class StalledClients : public Drama {
 protected:
  // Two seats.
  void begin_with(unsigned spares) {
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    swarm.lanes.read_lanes = 4 + spares;
    swarm.lanes.pauses_per_1k = 1;
    swarm.node.reads_at_once = 1;
    swarm.node.spare_read_lanes = spares;
    begin(swarm, 1);
  }
  static api::Request long_read(api::Headers headers = {}) {
    return {.method = "POST",
            .target = "/db/query",
            .headers = std::move(headers),
            .body =
                R"j(["WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i WHERE k<30) )j"
                R"j(SELECT hex(zeroblob(50000)) FROM i"])j"};
  }
  // They leave after ten seconds.
  void stall(int clients) {
    for (int i = 0; i < clients; ++i)
      world->clients().send(0, long_read({{"x-stalls", ""}}), seconds(10), [](const Exchange&) {});
    world->run_for(milliseconds(50));
  }
  bool is_answered() {
    const auto response = world->ask(0, long_read(), seconds(2));
    return response && response->body.size() > 3'000'000 && response->body.ends_with("]]}]}");
  }
};

TEST_F(StalledClients, keep_no_long_answer_waiting_and_give_their_lanes_back) {
  begin_with(4);
  for (int round = 0; round < 3; ++round) {
    stall(5);
    EXPECT_TRUE(is_answered()) << round;
    world->run_for(seconds(11));
  }
  EXPECT_EQ(violation(), "");
}

TEST_F(StalledClients, nor_do_those_that_are_only_slow) {
  begin_with(4);
  api::Request slow = long_read({{"x-dawdles", ""}});
  slow.body.replace(slow.body.find("k<30"), 4, "k<900");
  for (int i = 0; i < 3; ++i) world->clients().send(0, slow, seconds(3), [](const Exchange&) {});
  world->run_for(milliseconds(50));
  EXPECT_TRUE(is_answered());
}

// What they hold is bounded, also after some have come and gone.
TEST_F(StalledClients, beyond_the_spare_lanes_keep_only_long_answers_waiting) {
  begin_with(2);
  for (int round = 0; round < 2; ++round) {
    stall(4);
    EXPECT_FALSE(is_answered()) << round;
    ASSERT_TRUE(write(0, 1, 7));
    EXPECT_EQ(read(0, 1, check::Level::linearizable), "7");
    world->run_for(seconds(11));
    EXPECT_TRUE(is_answered()) << round;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
