// What the endpoints do with SQL before the node sees it.
#include "api/db/statements_admission.h"

#include "tests/api/handler_fixture.h"
#include "tests/sql/support/deep_sql.h"

namespace lockstep::api {
namespace THIS_FILE {

class Admission : public HandlerTest {};

TEST_F(Admission, deep_sql_is_neither_proposed_nor_run_nor_forwarded) {
  const std::string body = R"(["SELECT 1", "SELECT 2;\nSELECT 1)" + sql::repeated("*1", 600) +
                           sql::repeated(R"(COLLATE[a]+1-1+1-1+1-1+1-1+1-1+1 )", 1'000) + "\"]";
  for (const Standing standing : {Standing::leader, Standing::follower}) {
    queue_ = std::make_shared<WriteQueue>(WriteQueue::Options{.name = "q"});
    start(standing);
    for (const char* target :
         {"/db/execute", "/db/execute?queue", "/db/request", "/db/query", "/db/sql"}) {
      const Response response = post(target, body);
      EXPECT_EQ(response.status, 400U) << target;
      EXPECT_TRUE(response.body.starts_with("statement 2, line 2, is nested too deeply: "))
          << response.body;
    }
    EXPECT_EQ(get("/db/query?q=SELECT+1" + sql::repeated("+COLLATE+a", 10'000)).status, 400U);
    const Headers plain{{"content-type", "text/plain"}};
    const auto text = send("POST", "/db/execute", "SELECT " + sql::collate_chain(10'000), plain);
    EXPECT_EQ(text.value_or(Response{}).status, 400U);
  }
  EXPECT_TRUE(script_.calls.empty());
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
