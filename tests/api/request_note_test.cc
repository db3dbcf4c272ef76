#include "api/request/request_note.h"

#include <gtest/gtest.h>

#include "handler_fixture.h"
#include "tests/manual_env.h"

namespace lockstep::api {
namespace THIS_FILE {

class RequestNoteTest : public HandlerTest {
 protected:
  void watch(Duration slow) {
    log_ = &lines_;
    slow_query_ = slow;
    start(Standing::leader);
  }
  // The node answers after this long.
  Response answer_after(Duration took, std::string target, std::string body, Headers headers = {}) {
    script_.hold_answers = true;
    std::optional<Response> got;
    handler_->handle({"POST", std::move(target), std::move(headers), std::move(body)},
                     Responder([&got](Response response) { got = std::move(response); }));
    clock_.advance(took);
    script_.held.at(0)(node::Answer{});
    script_.held.clear();
    return got.value();
  }

  LogLines lines_;
};

TEST_F(RequestNoteTest, gives_a_clients_id_back) {
  start(Standing::leader);
  const auto answer = send("POST", "/db/execute", R"(["x"])", {{"x-request-id", "a-1"}});
  EXPECT_EQ(header_of(answer.value(), "X-Request-Id"), "a-1");
  EXPECT_EQ(header_of(send("GET", "/nowhere", "", {{"x-request-id", "b"}}).value(), "X-Request-Id"),
            "b");
  EXPECT_EQ(header_of(post("/db/execute", R"(["x"])"), "X-Request-Id"), "");
}

TEST_F(RequestNoteTest, takes_no_id_that_is_long_or_not_plain) {
  start(Standing::leader);
  for (const std::string& id : {std::string(kRequestIdMax + 1, 'a'), std::string("a b"),
                                std::string("\x01"), std::string()}) {
    const auto answer = send("GET", "/status", "", {{"x-request-id", id}});
    EXPECT_EQ(header_of(answer.value(), "X-Request-Id"), "") << id;
  }
}

TEST_F(RequestNoteTest, reports_sql_that_took_long) {
  watch(milliseconds(500));
  answer_after(milliseconds(499), "/db/execute", R"(["quick"])");
  EXPECT_EQ(lines_.all, Strings{});
  answer_after(milliseconds(500), "/db/execute?pretty", R"(["slow one"])", {{"x-request-id", "7"}});
  EXPECT_EQ(
      lines_.all,
      Strings{
          R"(slow: request took 500ms, status 200, id 7: POST /db/execute?pretty ["slow one"])"});
}

TEST_F(RequestNoteTest, shows_the_beginning_of_long_sql) {
  watch(milliseconds(1));
  answer_after(seconds(1), "/db/execute", "[\"" + std::string(2000, 'x') + "\"]");
  ASSERT_EQ(lines_.all.size(), 1u);
  EXPECT_LT(lines_.all[0].size(), 600u);
  EXPECT_TRUE(lines_.all[0].ends_with("(2004 bytes in total)")) << lines_.all[0];
}

TEST_F(RequestNoteTest, a_query_that_is_not_utf8_is_answered_with_a_warning) {
  start(Standing::leader);
  const Response latin1 = get("/db/query?q=SELECT+'Zo%EB'");
  EXPECT_EQ(latin1.status, 200U);
  EXPECT_TRUE(
      header_of(latin1, "Warning")
          .starts_with("199 - \"parameter q: line 1, column 11: byte 0xEB is not valid UTF-8"));
  EXPECT_EQ(header_of(get("/db/query?q=SELECT+'Zo%C3%AB'"), "Warning"), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
