// GET and DELETE /top: the order, the limit, the reset, and who may ask.
#include "api/request/routes.h"
#include "sql/statistics/statistics.h"
#include "tests/api/handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

class Top : public HandlerTest {
 protected:
  void add(std::uint64_t id, std::string text, const sql::StatementFigures& figures) {
    node_->statistics().add(
        std::make_shared<const sql::StatementShape>(sql::StatementShape{id, std::move(text)}),
        figures);
  }
};

TEST_F(Top, it_sorts_limits_and_resets) {
  start(Standing::leader);
  add(1, "holder", {.calls = 1, .writer_time = microseconds(2050)});
  add(2, "frequent", {.calls = 9});
  const std::string first = get("/top?limit=1").body;
  EXPECT_TRUE(first.contains(R"("sql":"holder","calls":1,"time_ms":0.000,"writer_ms":2.050)"));
  EXPECT_TRUE(first.contains(R"("total":{"calls":10,)"));
  EXPECT_FALSE(first.contains("frequent"));
  EXPECT_TRUE(get("/top?limit=1&sort=calls").body.contains("frequent"));
  EXPECT_EQ(send("DELETE", "/top")->status, 200U);
  EXPECT_TRUE(get("/top").body.contains(R"("statements":[])"));
}

TEST_F(Top, a_bad_parameter_gets_400) {
  start(Standing::leader);
  for (const char* query : {"sort=size", "sort=", "limit=0", "limit=1001", "limit=-1", "limit=1x"})
    EXPECT_EQ(get(std::string("/top?") + query).status, 400U) << query;
}

TEST_F(Top, listing_needs_status_and_query_and_a_reset_needs_leader_ops) {
  using enum Permission;
  const Rule list = rule_of({.method = "GET", .target = "/top", .headers = {}, .body = {}});
  EXPECT_TRUE(list.allows({status, query}));
  EXPECT_FALSE(list.allows(status) || list.allows(query));
  const Rule reset = rule_of({.method = "DELETE", .target = "/top", .headers = {}, .body = {}});
  EXPECT_TRUE(reset.allows(leader_ops));
  EXPECT_FALSE(reset.allows({status, query, execute}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
