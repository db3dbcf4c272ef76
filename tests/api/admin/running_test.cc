// Long requests: listing and cancelling them, and how long their clients may wait.
#include "api/request/routes.h"
#include "tests/api/handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

class Running : public HandlerTest {
 protected:
  void SetUp() override {
    script_.writes = {{.id = 1, .is_running = true, .age = seconds(3), .sql = "VACUUM"}};
    script_.slow_reads = {{.id = 1, .is_running = false, .age = seconds(1), .sql = "SELECT 1"}};
  }
  // Of all IDs on the node, up to and including the dash.
  std::string prefix() {
    const std::string body = get("/statements?noleader").body;
    return body.substr(body.find(R"("id":")") + 6, 17);
  }
  unsigned cancel(const std::string& id) { return send("DELETE", "/statements/" + id)->status; }
  bool awaits_write(std::string target) {
    const auto flag = std::make_shared<sql::SharedWord<bool>>();
    handler_->handle({.method = "POST",
                      .target = std::move(target),
                      .headers = {},
                      .body = R"(["A"])",
                      .awaits_write = flag},
                     Responder([](Response&&) {}));
    return *flag;
  }
};

TEST_F(Running, the_leader_lists_writes_and_slow_reads) {
  start(Standing::leader);
  const std::string id = R"({"id":")" + prefix();
  EXPECT_EQ(get("/statements").body,
            R"({"node_id":"n1","statements":[)" + id +
                R"(w1","kind":"write","state":"running","age_ms":3000,"sql":"VACUUM"},)" + id +
                R"(r1","kind":"read","state":"waiting","age_ms":1000,"sql":"SELECT 1"}]})");
}

TEST_F(Running, an_id_cancels_only_its_own_statement) {
  start(Standing::leader);
  const std::string mine = prefix();
  for (const std::string& id : {mine + "w2", mine + "w", mine + "w1x", mine + "w-1", mine + "x1"})
    EXPECT_EQ(cancel(id), 404U) << id;
  EXPECT_EQ(cancel("1"), 404U);
  EXPECT_EQ(cancel(""), 400U);
  EXPECT_EQ(get("/statements/" + mine + "w1").status, 404U);
  EXPECT_EQ(cancel(mine + "r1"), 200U);
  EXPECT_TRUE(script_.slow_reads.empty());
  EXPECT_EQ(script_.writes.size(), 1U);
  EXPECT_EQ(cancel(mine + "w1"), 200U);
  EXPECT_EQ(cancel(mine + "w1"), 404U);
}

TEST_F(Running, an_id_from_before_a_restart_cancels_nothing) {
  start(Standing::leader);
  const std::string old = prefix();
  clock_.advance(milliseconds(1));
  start(Standing::leader);
  EXPECT_EQ(cancel(old + "w1"), 404U);
  EXPECT_EQ(cancel(prefix() + "w1"), 200U);
}

TEST_F(Running, a_follower_forwards_unless_told_not_to) {
  start(Standing::follower);
  reply_once(done_elsewhere());
  reply_once(done_elsewhere());
  get("/statements");
  cancel("x");
  EXPECT_EQ(cancel(prefix() + "r1?noleader"), 200U);
  EXPECT_EQ(script_.calls, (Strings{"forward GET /statements", "forward DELETE /statements/x"}));
}

TEST_F(Running, listing_needs_status_and_query_and_cancelling_needs_leader_ops) {
  using enum Permission;
  const Rule list = rule_of({.method = "GET", .target = "/statements", .headers = {}, .body = {}});
  EXPECT_TRUE(list.allows({status, query}));
  EXPECT_FALSE(list.allows(status) || list.allows(query));
  const Rule stop =
      rule_of({.method = "DELETE", .target = "/statements/x", .headers = {}, .body = {}});
  EXPECT_TRUE(stop.allows(leader_ops));
  EXPECT_FALSE(stop.allows({status, query, execute}));
}

TEST_F(Running, a_forwarded_write_has_no_total_limit_unless_its_client_sets_one) {
  start(Standing::follower);
  for (const auto& [target, limit] : {std::pair("/db/execute", node::ForwardLimit::silence),
                                      {"/db/execute?timeout=30s", node::ForwardLimit::total},
                                      {"/db/request", node::ForwardLimit::silence},
                                      {"/db/query", node::ForwardLimit::total}}) {
    reply_once(done_elsewhere());
    post(target, R"(["A"])");
    EXPECT_EQ(script_.forward_limit, limit) << target;
  }
}

TEST_F(Running, only_a_client_that_waits_for_a_write_is_protected_from_eviction) {
  for (const Standing standing : {Standing::leader, Standing::follower}) {
    start(standing);
    reply_once(done_elsewhere());
    reply_once(done_elsewhere());
    EXPECT_TRUE(awaits_write("/db/execute"));
    EXPECT_FALSE(awaits_write("/db/query"));
  }
}

TEST_F(Running, a_queued_write_that_the_leader_stops_is_an_error_for_its_waiting_client) {
  queue_ = std::make_shared<WriteQueue>(WriteQueue::Options{.name = "q"});
  start(Standing::leader);
  script_.answers.emplace_back(fail(Errc::invalid, "cancelled"));
  const std::string body = post("/db/execute?queue&wait", R"(["A"])").body;
  EXPECT_TRUE(body.ends_with(R"("errors":1,"first_error":"cancelled","error":"cancelled"})"))
      << body;
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
