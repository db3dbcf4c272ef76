// How a change feed ends when its node cannot go on.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "sql/changes/change_format.h"
#include "tests/api/handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

struct KeptOutlet final : Outlet {
  void begin(Response /*head*/) override {}
  bool put(std::string piece) override {
    body += piece;
    return true;
  }
  void close() override {}
  std::string body;
};

class FeedTest : public HandlerTest {
 protected:
  // Returns the body of a feed that is waiting for changes when the handler is destroyed.
  std::string feed_of_closing_node() {
    start(Standing::follower);
    const sql::Rows state{
        .columns = {},
        .cells = {std::int64_t{0}, sql::Bytes{sql::encode_log_state({})}, std::int64_t{0}}};
    node::Answer empty_log;
    empty_log.result.statements = {{.outcome = state}, {.outcome = sql::Rows{}}};
    script_.answers.emplace_back(std::move(empty_log));
    const auto outlet = std::make_shared<KeptOutlet>();
    handler_->handle({"GET", "/db/changes?since=0", {}, ""},
                     Responder(
                         [outlet](const Response& rest) {
                           outlet->body += rest.is_broken ? "(cut)" : rest.body;
                         },
                         outlet));
    handler_.reset();
    while (turns_.run_next()) {
    }
    return outlet->body;
  }
};

TEST_F(FeedTest, a_stream_says_why_it_ends_when_the_node_closes_its_database) {
  const std::string position = "{\"index\":0,\"events\":[]}\n";
  const std::string body = feed_of_closing_node();
  EXPECT_TRUE(body.starts_with(position + R"({"error":"this node is closing its database)"))
      << body;
  EXPECT_TRUE(body.ends_with("\"status\":503}\n")) << body;
  switch_bug_on(bug_named("feed_ends_silently"));
  EXPECT_EQ(feed_of_closing_node(), position + "(cut)");
  switch_bug_on(Bug::none);
}

TEST_F(FeedTest, an_event_source_gets_a_503_as_an_event_so_that_it_reconnects) {
  start(Standing::follower);
  const auto ask = [this](const char* accept) {
    script_.answers.emplace_back(fail(Errc::busy, "not now"));
    return send("GET", "/db/changes?fmt=sse", "", {{"accept", accept}, {"last-event-id", "0"}})
        .value();
  };
  const Response response = ask("text/event-stream");
  EXPECT_EQ(response.status, 200U);
  EXPECT_EQ(header_of(response, "Content-Type"), "text/event-stream");
  EXPECT_EQ(header_of(response, "Access-Control-Allow-Origin"), "*");
  EXPECT_EQ(response.body, "id: 0\nevent: error\ndata: {\"error\":\"not now\",\"status\":503}\n\n");
  EXPECT_EQ(ask("*/*").status, 503U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
