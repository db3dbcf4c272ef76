// What a node that does not lead makes of Hrana requests. tests/e2e/transactions/hrana_test
// covers the node that owns the stream.
#include <gtest/gtest.h>

#include "api/hrana/baton.h"
#include "api/json/json_object.h"
#include "api/request/access.h"
#include "tests/api/handler_fixture.h"
#include "tests/manual_env.h"

namespace lockstep::api {
namespace THIS_FILE {

class HranaEndpoints : public HandlerTest {
 protected:
  Response run(const std::string& baton, const std::string& sql, Headers headers = {}) {
    return send("POST", "/v2/pipeline",
                R"({"baton": ")" + baton + R"(","requests":[{"type":"execute","stmt":{"sql":")" +
                    sql + "\"}}]}",
                std::move(headers))
        .value();
  }
  // Returns the status and the code of the error.
  std::string failure_of(const std::string& baton, const std::string& sql) {
    const Response response = run(baton, sql);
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

std::string baton_of_n3() {
  return hrana::encode_baton(
      {.in_transaction = true, .owner = hrana::Baton::Owner{NodeId{"n3"}, 7, false}}, "");
}

TEST_F(HranaEndpoints, a_lost_reply_in_a_transaction_brings_a_new_baton) {
  start(Standing::follower);
  script_.replies.emplace_back(fail(Errc::unknown, "lost"));
  const Response response = run(baton_of_n3(), "COMMIT");
  EXPECT_EQ(response.status, 200U);
  EXPECT_TRUE(response.body.starts_with(R"({"baton":"a)")) << response.body;
  EXPECT_TRUE(response.body.contains(R"("code":"OUTCOME_UNKNOWN")")) << response.body;
  EXPECT_EQ(script_.calls, Strings{"forward POST /v2/pipeline"});
}

TEST_F(HranaEndpoints, a_request_goes_to_the_owner_of_its_stream_once) {
  script_.cluster_version = wire::kAttemptsVersion;
  start(Standing::leaderless);
  reply_once(done_elsewhere());
  EXPECT_EQ(run(baton_of_n3(), "COMMIT", {{kUserHeader, "admin"}}).body, "{}");
  EXPECT_TRUE(script_.forwarded_headers.empty());
  script_.replies.emplace_back(fail(Errc::timeout, "silent"));
  const Response response = run(baton_of_n3(), "DELETE FROM t");
  EXPECT_TRUE(response.body.starts_with(R"({"baton":"t)")) << response.body;
  EXPECT_TRUE(response.body.contains("node n3 does not respond")) << response.body;
  EXPECT_EQ(script_.calls, Strings(2, "forward POST n3/v2/pipeline"));
}

TEST_F(HranaEndpoints, a_client_can_ask_for_a_redirect) {
  script_.cluster_version = wire::kAttemptsVersion;
  script_.status.leader_api_addr = "http://h2:4001";
  start(Standing::follower);
  EXPECT_EQ(post("/v2/pipeline?redirect", "{}").status, 301U);
}

TEST_F(HranaEndpoints, a_step_that_exceeds_the_memory_budget_is_refused) {
  take_memory_ = [](std::uint64_t, MemoryFor) { return nullptr; };
  start(Standing::leader);
  wire::Forward step;
  step.kind = wire::ForwardKind::step;
  step.body.resize(1U << 20U);
  unsigned status = 0;
  handler_->serve_forwarded(std::move(step), nullptr,
                            [&status](const wire::ForwardReply& reply) { status = reply.status; });
  EXPECT_EQ(status, 503U);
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

TEST_F(HranaEndpoints, the_slow_query_log_does_not_show_stamps) {
  LogLines log;
  log_ = &log;
  slow_query_ = milliseconds(1);
  start(Standing::follower);
  reply_once(does_not_lead());
  reply_once(done_elsewhere());
  // The log shows the first 500 bytes, which end inside the last stamp.
  std::string body =
      R"({"requests":[{"type":"execute","stmt":{"sql":"A","stamp":"1.1.5eed.5eed"}},)"
      R"({"type":"execute","stmt":{"stamp" : "1.2.5eed.5eed","sql":"B)";
  body.resize(478, ' ');
  send("POST", "/v2/pipeline", body + R"(","stamp":"1.3.5eed.5eed"}}]})");
  ASSERT_EQ(log.all.size(), 1U);
  EXPECT_TRUE(log.all[0].contains(R"("sql":"A","stamp":"..."})")) << log.all[0];
  EXPECT_FALSE(log.all[0].contains("5eed")) << log.all[0];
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
