// The simulator has no spool, so a stalled client holds a long worker, as it does when that is
// full.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class StalledClients : public Drama {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    swarm.lanes.long_read_lanes = 3;
    swarm.lanes.pauses_per_1k = 1;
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

TEST_F(StalledClients, leave_the_other_long_workers_to_large_results) {
  stall(2);
  EXPECT_TRUE(is_answered());
}

TEST_F(StalledClients, on_every_long_worker_delay_neither_writes_nor_short_reads) {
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
