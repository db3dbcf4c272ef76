// A Hrana request that a follower has passed to the leader, because it cannot own a stream, when
// that leader is cut off.
#include <string>
#include <vector>

#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Relay : public StreamScenario {
 protected:
  api::Response send_during_failover(const std::vector<std::string>& statements) {
    begin_streams();
    owner_ = (leader_ + 1) % 3;
    EXPECT_TRUE(converge(*world, seconds(10)));
    with_streams([](node::Streams& all) { all.set_stopping(); });
    isolate(leader_);
    std::string body = R"({"requests":[)";
    for (const std::string& sql : statements)
      body += R"({"type":"execute","stmt":{"sql":")" + sql + R"("}},)";
    body += R"({"type":"close"}]})";
    return world
        ->ask(*owner_, {.method = "POST", .target = "/v2/pipeline", .headers = {}, .body = body})
        .value();
  }
};

TEST_F(Relay, a_read_transaction_starts_again_with_the_next_leader) {
  const api::Response response =
      send_during_failover({"BEGIN", "SELECT v FROM t WHERE k=2", "COMMIT"});
  EXPECT_EQ(response.status, 200U) << response.body;
  EXPECT_TRUE(response.body.contains(R"("value":"b")")) << response.body;
}

TEST_F(Relay, a_transaction_that_may_have_committed_is_not_sent_again) {
  const api::Response response = send_during_failover({"BEGIN", "DELETE FROM t", "COMMIT"});
  EXPECT_TRUE(response.body.contains("OUTCOME_UNKNOWN")) << response.body;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
