// Long answers to reads: sent while they are read, or read where they were asked for.
#include "api/request/long_answers.h"

#include <gtest/gtest.h>

#include <cmath>

#include "handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

// A client that takes everything.
class Taker final : public Outlet {
 public:
  void begin(Response head) override { head_ = std::move(head); }
  bool put(std::string piece) override {
    pieces_.push_back(std::move(piece));
    return true;
  }
  void close() override {}

  std::optional<Response> head_;
  std::vector<std::string> pieces_;
};

sql::CommandResult rows(std::size_t count) {
  sql::Rows rows{{sql::Column{"v", "text"}}, {}};
  for (std::size_t i = 0; i < count; ++i) rows.cells.emplace_back(std::string(100, 'x'));
  return {.statements = {{.outcome = std::move(rows), .time = {}}}, .error = {}};
}

class LongAnswers : public HandlerTest {
 protected:
  // A read of 100 kB in 100 parts, the last of which is in the answer.
  void script_long_read() {
    for (int i = 0; i < 99; ++i) script_.parts.push_back(rows(10));
    node::Answer answer;
    answer.result = rows(10);
    answer.raft_index = {7};
    script_.answers.push_back(std::move(answer));
  }
  Response ask(std::string target) {
    std::optional<Response> got;
    handler_->handle({.method = "GET", .target = std::move(target), .headers = {}, .body = {}},
                     Responder([&got](Response response) { got = std::move(response); }, taker_));
    return got.value();
  }
  std::shared_ptr<Taker> taker_ = std::make_shared<Taker>();
};

TEST_F(LongAnswers, go_out_in_pieces_that_make_the_whole) {
  for (const std::string target : {"/db/query?q=A", "/db/query?q=A&pretty"}) {
    start(Standing::leader, 4096);
    script_long_read();
    const Response rest = ask(target);
    EXPECT_FALSE(rest.is_broken);
    ASSERT_TRUE(taker_->head_);
    EXPECT_EQ(header_of(*taker_->head_, "X-Rqlite-Version"), "9");
    EXPECT_EQ(header_of(*taker_->head_, "X-Rqlite-Served-By"), "h1:4001");
    EXPECT_GT(taker_->pieces_.size(), 20u);
    std::string body;
    for (const std::string& piece : taker_->pieces_) body += piece;
    body += rest.body;
    const auto all = rows(1000);
    EXPECT_EQ(body, *render({.result = &all, .error = {}, .time = {}, .raft_index = {}},
                            {.pretty = target.ends_with("pretty")}));
    taker_ = std::make_shared<Taker>();
  }
}

TEST_F(LongAnswers, that_fail_in_the_middle_say_so) {
  start(Standing::leader, 4096);
  script_long_read();
  script_.answers[0]->result.statements[0].outcome = sql::SqlError{"late", true};
  EXPECT_TRUE(ask("/db/query?q=A").is_broken);
}

TEST_F(LongAnswers, of_a_write_count_in_the_memory_for_clients) {
  for (const bool fits : {true, false}) {
    take_memory_ = [fits](std::uint64_t, MemoryFor) {
      return fits ? std::make_shared<int>() : nullptr;
    };
    start(Standing::leader);
    script_.answers.push_back(node::Answer{rows(10'000), {7}});
    const std::string body = post("/db/execute", R"(["A"])").body;
    EXPECT_EQ(body.contains("values"), fits);
    EXPECT_EQ(body.contains("was executed, but the results do not fit"), !fits);
  }
}

TEST_F(LongAnswers, that_cannot_be_sent_tell_of_a_statement_that_failed) {
  take_memory_ = [](std::uint64_t, MemoryFor) { return nullptr; };
  start(Standing::leader);
  for (const std::size_t before : {1u, 30'000u}) {
    sql::CommandResult result = rows(10'000);
    result.statements.resize(before);
    result.statements.push_back(sql::error_result("UNIQUE constraint failed", false));
    script_.answers.push_back(node::Answer{std::move(result), {7}});
    const std::string body = post("/db/execute?transaction", R"(["A"])").body;
    EXPECT_TRUE(body.contains(std::to_string(before + 1) + " of the request failed (UNIQUE"))
        << body;
    EXPECT_TRUE(body.contains("the transaction was rolled back")) << body;
  }
}

TEST_F(LongAnswers, that_cannot_be_written_say_what_stands) {
  start(Standing::leader);
  sql::CommandResult result = rows(10'000);
  std::get<sql::Rows>(result.statements[0].outcome).cells.back() = HUGE_VAL;
  result.statements.push_back(sql::error_result("no such table", false));
  script_.answers.push_back(node::Answer{std::move(result), {7}});
  const std::string body = post("/db/execute", R"(["A","B"])").body;
  EXPECT_TRUE(body.contains("the other statements were executed, and a result value")) << body;
}

TEST_F(LongAnswers, go_out_in_pieces_where_a_row_is_wide) {
  const sql::Rows row{sql::Columns(std::vector<sql::Column>(100, {.name = "v"})),
                      std::vector<sql::Cell>(100, std::string(40'000, 'x'))};
  std::string out;
  std::size_t longest = 0;
  ResultsWriter writer(out, {}, 4096, [&](std::string& piece) -> Status {
    longest = std::max(longest, std::exchange(piece, {}).size());
    return {};
  });
  ASSERT_TRUE(
      writer.append({.statements = {{.outcome = row, .time = {}}}, .error = {}}, {}, false));
  EXPECT_LT(longest, 50'000u);
}

TEST_F(LongAnswers, go_out_in_pieces_where_an_error_or_a_name_is_long) {
  const std::string text(1u << 20, '\1');
  sql::CommandResult result;
  result.statements.push_back(sql::error_result(text, false));
  result.statements.push_back({.outcome = sql::Rows{.columns = {{.name = text}}}, .time = {}});
  std::string out;
  std::size_t longest = 0;
  const auto drain = [&longest](std::string& written) {
    longest = std::max(longest, std::exchange(written, {}).size());
    return Status();
  };
  const RenderOptions options;
  ASSERT_TRUE(ResultsWriter(out, options, 4096, drain).append(result, {}, false));
  EXPECT_LT(longest, text.size());
}

TEST_F(LongAnswers, do_not_travel_between_nodes) {
  start(Standing::leader, 4096);
  script_long_read();
  const auto reply = forwarded("GET", "/db/query?q=A", "");
  EXPECT_EQ(reply.status, kReadItYourself);
  const auto at = read_at(reply.headers);
  ASSERT_TRUE(at);
  EXPECT_EQ(at->entry, LogIndex{7});

  start(Standing::follower, 4096);
  script_.calls.clear();
  script_.replies.push_back(reply);
  script_long_read();
  const Response rest = ask("/db/query?q=A&level=strong&raft_index");
  EXPECT_EQ(script_.calls, (Strings{"forward GET /db/query?q=A&level=strong&raft_index",
                                    "wait for " + to_string(at->applied), "read none"}));
  EXPECT_GT(taker_->pieces_.size(), 20u);
  EXPECT_TRUE(rest.body.ends_with(R"("raft_index":7})")) << rest.body.substr(0, 200);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
