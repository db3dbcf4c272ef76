// What a node that does not lead makes of Hrana requests. ci/e2e/transactions/hrana_test
// covers the leader.
#include <gtest/gtest.h>

#include "api/json/json_object.h"
#include "api/request/access.h"
#include "tests/api/handler_fixture.h"
#include "tests/manual_env.h"

namespace lockstep::api {
namespace THIS_FILE {

class HranaEndpoints : public HandlerTest {
 protected:
  // Returns the status and the code of the error.
  std::string failure_of(const std::string& baton, const std::string& sql) {
    const Response response = post(
        "/v2/pipeline", R"({"baton": ")" + baton +
                            R"(","requests":[{"type":"execute","stmt":{"sql":")" + sql + "\"}}]}");
    EXPECT_EQ(header_of(response, "Content-Type"), "application/json");
    EXPECT_EQ(header_of(response, "Access-Control-Allow-Origin"), "*");
    return std::to_string(response.status) + " " + select_json(response.body, "code");
  }
  std::string after_lost_reply(const std::string& baton, const std::string& sql) {
    script_.replies.emplace_back(fail(Errc::unknown, "lost"));
    return failure_of(baton, sql);
  }
};

TEST_F(HranaEndpoints, without_a_leader_nothing_is_executed) {
  start(Standing::leaderless);
  EXPECT_EQ(failure_of("", "COMMIT"), R"(503 "UNAVAILABLE")");
  EXPECT_TRUE(script_.calls.empty());
}

TEST_F(HranaEndpoints, a_leader_without_the_route_is_named_as_the_cause) {
  start(Standing::follower);
  wire::ForwardReply not_found;
  not_found.status = 404;
  reply_once(not_found);
  EXPECT_EQ(failure_of("", "SELECT 1"), R"(501 "LEADER_TOO_OLD")");
  EXPECT_EQ(script_.forward_limit, node::ForwardLimit::silence);
}

TEST_F(HranaEndpoints, a_lost_reply_is_unknown_only_if_the_request_could_commit) {
  start(Standing::follower);
  EXPECT_EQ(after_lost_reply("t1", "COMMIT"), R"(500 "OUTCOME_UNKNOWN")");
  EXPECT_EQ(after_lost_reply("a1", "DELETE FROM t"), R"(500 "OUTCOME_UNKNOWN")");
  EXPECT_EQ(after_lost_reply("t1", "DELETE FROM t"), R"(409 "TRANSACTION_ABORTED")");
  EXPECT_EQ(after_lost_reply("", "BEGIN"), R"(503 "UNAVAILABLE")");
  EXPECT_EQ(script_.calls.size(), 4U);
}

TEST_F(HranaEndpoints, a_deposed_leader_sends_a_forwarded_request_back) {
  start(Standing::follower);
  EXPECT_TRUE(forwarded("POST", "/v3/cursor", "{}").not_leader);
}

TEST_F(HranaEndpoints, the_slow_query_log_does_not_show_batons) {
  LogLines log;
  log_ = &log;
  slow_query_ = milliseconds(1);
  start(Standing::follower);
  reply_once(does_not_lead());
  after_lost_reply("tsecret", "COMMIT");
  ASSERT_EQ(log.all.size(), 1U);
  EXPECT_TRUE(log.all[0].contains(R"({"baton": "...","requests")")) << log.all[0];
}

TEST(BearerToken, is_the_credentials_or_their_base64) {
  for (const char* value : {"Bearer bob:a:?>", "bearer Ym9iOmE6Pz4=", "Bearer Ym9iOmE6Pz4"}) {
    const Login login = login_of({{"authorization", value}}).value();
    EXPECT_EQ(login.user, "bob");
    EXPECT_EQ(login.password, "a:?>");
  }
  for (const char* value : {"Bearer ", "Bearer Ym9i", "Bearer a.b.c"})
    EXPECT_FALSE(login_of({{"authorization", value}})) << value;
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
