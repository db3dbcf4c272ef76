#include "api/request/outcome_headers.h"

#include <algorithm>

#include "api/hrana/failure.h"
#include "api/request/replies.h"
#include "node/write/write.h"
#include "tests/api/handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

std::string outcome_text(const Response& response) {
  EXPECT_LE(std::ranges::count(response.headers, kOutcomeHeader, &Headers::value_type::first), 1);
  const std::string reason = header_of(response, "X-Lockstep-Reason");
  return header_of(response, "X-Lockstep-Outcome") + (reason.empty() ? "" : " " + reason);
}

TEST_F(HandlerTest, the_outcome_of_a_write_follows_its_code_and_not_its_text) {
  const std::pair<Error, const char*> cases[] = {
      {{Errc::unknown, "leader not found"}, "unknown"},
      {{Errc::timeout, "server busy"}, "unknown"},
      {{Errc::busy, "it may or may not be fine"}, "none"},
      {{Errc::no_space, "x"}, "none limit"},
      {node::write_cancelled(), "none operator"}};
  const std::string file = std::string("SQLite format 3\0", 16) + std::string(100, 'x');
  for (const auto& [path, body] : {std::pair<std::string, std::string>{"/db/execute", R"(["A"])"},
                                   {"/db/request?level=strong", R"(["A"])"},
                                   {"/db/load", "A;"},
                                   {"/boot", file}}) {
    start(Standing::leader);
    for (const auto& [error, expected] : cases) {
      script_.answers.push_back(std::unexpected(error));
      EXPECT_EQ(outcome_text(post(path, body)), expected) << path << ": " << error.text;
    }
    EXPECT_EQ(outcome_text(post(path, body)), "") << path;
  }
}

TEST_F(HandlerTest, an_error_of_the_executor_has_its_outcome) {
  start(Standing::leader);
  const std::pair<sql::CommandResult, const char*> cases[] = {
      {sql::whole_error("FOREIGN KEY constraint failed"), "none"},
      {sql::left_open({}), "executed left-open"},
      {sql::whole_error("this request was carried out before, by entry 5"), "executed"}};
  for (const auto& [result, expected] : cases) {
    script_.answers.push_back(node::Answer{result, LogIndex{7}});
    EXPECT_EQ(outcome_text(post("/db/execute", R"(["A"])")), expected) << result.error;
  }
  const Response malformed = post("/db/execute", "[");
  EXPECT_EQ(outcome_text(malformed), "none");
  const Headers::value_type exposed{"Access-Control-Expose-Headers",
                                    "X-Lockstep-Outcome, X-Lockstep-Reason"};
  EXPECT_EQ(std::ranges::count(malformed.headers, exposed), 1);
}

TEST_F(HandlerTest, the_error_of_an_older_leader_gets_its_outcome_from_the_table) {
  start(Standing::follower);
  for (const auto& [text, expected] :
       {std::pair{"too many writes are waiting\n", "none"}, {"something new\n", "unknown"}}) {
    wire::ForwardReply reply;
    reply.status = 503;
    reply.body = text;
    reply_once(std::move(reply));
    EXPECT_EQ(outcome_text(post("/db/execute", R"(["A"])")), expected);
  }
}

TEST(HranaOutcome, the_code_follows_the_header_and_not_the_text) {
  const Response refused =
      hrana::in_protocol_form(refusal_response("may or may not", Reason::limit));
  EXPECT_TRUE(refused.body.contains(R"("code":"UNAVAILABLE")")) << refused.body;
  // A released client does not retry an error that has a reason other than "fault".
  EXPECT_EQ(outcome_text(refused), "none");
  EXPECT_EQ(outcome_text(hrana::in_protocol_form(text_response(503, "new"))), "unknown fault");
  const node::StreamError aborted{node::StreamError::Kind::aborted, "RAISE: by an operator"};
  EXPECT_EQ(outcome_text(hrana::error_response(hrana::failure_of(aborted))), "none fault");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
