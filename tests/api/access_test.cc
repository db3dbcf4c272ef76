// What clients say they are, and what the handler makes of the verdict about them.
#include "api/request/access.h"

#include <gtest/gtest.h>

#include <deque>

#include "handler_fixture.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace THIS_FILE {

TEST(Login, is_read_from_the_header) {
  const auto login = login_of({{"host", "h"}, {"authorization", "Basic Ym9iOmE6Yg=="}});
  ASSERT_TRUE(login);
  EXPECT_EQ(login->user, "bob");
  EXPECT_EQ(login->password, "a:b");
  EXPECT_EQ(authorization_of(*login), "Basic Ym9iOmE6Yg==");
  EXPECT_TRUE(login_of({{"authorization", "bAsIc Og=="}}));
  EXPECT_TRUE(login_of({{"authorization", authorization_of({"a", std::string(6'000, 'x')})}}));
  EXPECT_FALSE(login_of({{"authorization", authorization_of({"a", std::string(7'000, 'x')})}}));
  for (const char* none : {"", "Basic", "Basic ", "Basic Ym9i", "Basic Ym9iOmE6Yg",
                           "Basic  Og==", "Digest Ym9iOmE6Yg==", "Basic YgA6eA=="})
    EXPECT_FALSE(login_of({{"authorization", none}})) << none;
  EXPECT_FALSE(login_of({{"authorization", "x"}, {"authorization", "Basic Og=="}}));
}

// Says what a test wants, at once or later.
class ScriptedAccess final : public Access {
 public:
  void ask(const Rule& rule, std::optional<Login> login, Done done) override {
    if (waits) return waiting.push_back(std::move(done));
    const bool right = login && login->user == "bob" && login->password == "secret";
    done(rule.allows(granted) || right ? Verdict::allowed : refuses);
  }
  bool may(const Rule& rule, std::string_view user) const override {
    return rule.allows(granted) || user == "bob";
  }
  Permissions granted;
  Verdict refuses = Verdict::denied;
  bool waits = false;
  std::deque<Done> waiting;
};

class AccessTest : public HandlerTest {
 protected:
  void guard(Standing standing) {
    start(standing);
    handler_.reset();
    HandlerOptions options;
    options.access = &access_;
    options.turns = &turns_;
    options.counters = counters_;
    handler_ = std::make_unique<Handler>(*node_, clock_, options);
  }
  const Headers bob_{{"authorization", authorization_of({"bob", "secret"})}, {"x-other", "1"}};
  ScriptedAccess access_;
  std::shared_ptr<Counters> counters_ = std::make_shared<Counters>();
};

TEST_F(AccessTest, strangers_are_refused_before_anything_is_done) {
  guard(Standing::leader);
  const char* const kGuarded[] = {
      "/db/execute", "/db/query",     "/db/request", "/db/backup",  "/db/load",   "/db/sql",
      "/db/hash",    "/boot",         "/snapshot",   "/reap",       "/remove",    "/status",
      "/nodes",      "/settings",     "/leader",     "/readyz",     "/licenses",  "/metrics",
      "/debug/vars", "/debug/pprof/", "/console/",   "/statements", "/db/changes"};
  for (const char* path : kGuarded) {
    for (const char* method : {"GET", "POST", "DELETE"}) {
      const auto refused = send(method, path, "[\"SELECT 1\"]");
      ASSERT_TRUE(refused) << path;
      EXPECT_EQ(refused->status, 401u) << method << ' ' << path;
      EXPECT_EQ(refused->body, "") << method << ' ' << path;
      EXPECT_EQ(header_of(*refused, "WWW-Authenticate"), "Basic realm=\"rqlite\"");
    }
  }
  EXPECT_TRUE(script_.calls.empty());
  EXPECT_EQ(header_of(get("/status"), "Content-Type"), "application/json; charset=utf-8");
  EXPECT_EQ(counters_->turned_away(), 3 * std::size(kGuarded) + 1);
}

TEST_F(AccessTest, a_refused_dump_is_not_empty) {
  guard(Standing::leader);
  const Response refused = get("/dump");
  EXPECT_EQ(refused.status, 401u);
  EXPECT_TRUE(refused.body.starts_with("error: this is not a dump")) << refused.body;
  EXPECT_TRUE(script_.calls.empty());
}

TEST_F(AccessTest, checks_come_in_rqlite_s_order) {
  guard(Standing::leader);
  EXPECT_EQ(send("OPTIONS", "/db/execute")->status, 200u);
  EXPECT_EQ(get("/status?timeout=x").status, 400u);
  EXPECT_EQ(get("/nowhere").status, 404u);
  EXPECT_EQ(get("/db/execute").status, 401u);
  EXPECT_EQ(send("GET", "/db/execute", {}, bob_)->status, 405u);
  EXPECT_EQ(send("POST", "/db/execute", "{}", bob_)->status, 400u);
  EXPECT_EQ(send("POST", "/db/execute", "[\"A\"]", bob_)->status, 200u);
  EXPECT_EQ(script_.calls, Strings{"write"});
}

TEST_F(AccessTest, every_response_says_how_to_log_in) {
  guard(Standing::leader);
  for (const auto& response : {get("/nowhere"), *send("GET", "/status", {}, bob_)}) {
    EXPECT_EQ(header_of(response, "WWW-Authenticate"), "Basic realm=\"rqlite\"");
    EXPECT_EQ(header_of(response, "Access-Control-Allow-Headers"), "Content-Type, Authorization");
    EXPECT_EQ(header_of(response, "Access-Control-Allow-Credentials"), "true");
  }
  EXPECT_NE(send("GET", "/status", {}, bob_)->body.find(R"("auth":"enabled")"), std::string::npos);
}

TEST_F(AccessTest, verdicts_may_take_their_time) {
  guard(Standing::leader);
  access_.waits = true;
  EXPECT_FALSE(send("POST", "/db/execute", "[\"A\"]"));
  EXPECT_TRUE(script_.calls.empty());
  access_.waiting.front()(Access::Verdict::allowed);
  EXPECT_EQ(script_.calls, Strings{"write"});
  // The node was closed meanwhile.
  EXPECT_FALSE(send("POST", "/db/execute", "[\"B\"]"));
  handler_.reset();
  access_.waiting.back()(Access::Verdict::allowed);
  EXPECT_EQ(script_.calls, Strings{"write"});
}

TEST_F(AccessTest, who_cannot_be_checked_now_may_come_again) {
  guard(Standing::leader);
  access_.refuses = Access::Verdict::busy;
  EXPECT_EQ(get("/status").status, 503u);
  EXPECT_EQ(get("/status").body, "too many password checks are queued; retry later\n");
}

TEST_F(AccessTest, the_node_that_is_asked_judges_and_keeps_the_password) {
  guard(Standing::follower);
  reply_once(done_elsewhere());
  EXPECT_EQ(send("POST", "/db/execute", "[\"A\"]", bob_)->status, 200u);
  EXPECT_EQ(script_.calls, Strings{"forward POST /db/execute"});
  EXPECT_EQ(script_.forwarded_headers, (Headers{{"x-other", "1"}, {kUserHeader, "bob"}}));
}

TEST_F(AccessTest, no_name_is_passed_on_that_nobody_has_checked) {
  const Headers forged{{"authorization", authorization_of({"bob", "wrong"})}, {kUserHeader, "bob"}};
  guard(Standing::follower);
  access_.granted = Permission::execute;
  reply_once(done_elsewhere());
  EXPECT_EQ(send("POST", "/db/execute", "[\"A\"]", forged)->status, 200u);
  EXPECT_EQ(script_.forwarded_headers, Headers{forged[0]});
  start(Standing::follower);
  reply_once(done_elsewhere());
  EXPECT_EQ(send("POST", "/db/execute", "[\"A\"]", forged)->status, 200u);
  EXPECT_EQ(script_.forwarded_headers, Headers{forged[0]});
}

TEST_F(AccessTest, the_leader_asks_its_own_users) {
  guard(Standing::leader);
  const auto answer_to = [&](Headers headers) {
    wire::Forward request;
    request.method = "POST";
    request.target = "/db/execute";
    request.headers = std::move(headers);
    request.body = "[\"A\"]";
    std::string body;
    handler_->serve_forwarded(std::move(request), nullptr,
                              [&](const wire::ForwardReply& reply) { body = reply.body; });
    return body;
  };
  EXPECT_EQ(answer_to({}), "remote Execute not authorized\n");
  EXPECT_EQ(answer_to({{kUserHeader, "eve"}}), "remote Execute not authorized\n");
  EXPECT_TRUE(script_.calls.empty());
  EXPECT_EQ(answer_to({{kUserHeader, "bob"}}), kOneRow);
  EXPECT_EQ(answer_to(bob_), kOneRow);
}

TEST_F(AccessTest, a_node_without_users_queues_only_what_everybody_may) {
  guard(Standing::leader);
  wire::CommandWriter writer(wire::CommandKind::execute, true, true, {});
  writer.key(wire::numbered_key("other", 1));
  writer.statement("A");
  const std::string batch = writer.take();
  EXPECT_EQ(forwarded("POST", "/db/queue", batch).status, 401u);
  EXPECT_TRUE(script_.calls.empty());
  access_.granted = Permission::execute;
  EXPECT_EQ(forwarded("POST", "/db/queue", batch).status, 200u);
}

TEST_F(AccessTest, a_voter_needs_more_to_join_than_a_read_replica) {
  const auto may_join = [&](Permissions granted, bool voter) {
    access_.granted = granted;
    std::optional<bool> may;
    judge_of_joins(access_)({}, voter, [&](bool verdict) { may = verdict; });
    return may.value();
  };
  EXPECT_TRUE(may_join(Permission::join, true));
  EXPECT_TRUE(may_join(Permission::join_read_only, false));
  EXPECT_TRUE(may_join(Permission::join_read_replica, false));
  EXPECT_FALSE(may_join(Permission::join_read_only, true));
  EXPECT_FALSE(may_join(Permission::status, false));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
