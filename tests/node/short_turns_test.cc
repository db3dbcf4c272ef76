// No turn of any node lasts longer than 5 ms, whatever a client sends, and to whom.
#include "sim/machine/util/turn_watch.h"
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr Duration kTurnMax = milliseconds(5);
// A single copy of it takes longer.
constexpr std::size_t kLong = 6'000'000;

class ShortTurns : public Drama {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.staged_piece_bytes = api::HandlerOptions{}.staged_piece_bytes;
    begin(swarm, 3);
    expect_short("/db/execute", R"j(["CREATE TABLE IF NOT EXISTS t(v)"])j", "results");
  }

  // At the leader, and at a follower. `part`: of the answer.
  void expect_short(const std::string& target, const std::string& body, std::string_view part) {
    for (const std::size_t behind : {0u, 1u}) {
      SCOPED_TRACE(target + (behind == 0 ? " at the leader" : " at a follower"));
      TurnWatch::take_longest();
      const auto response = world->ask(
          (world->leader().value() + behind) % 3,
          {.method = "POST", .target = target, .headers = {}, .body = body}, seconds(60));
      ASSERT_TRUE(response);
      EXPECT_TRUE(response->body.contains(part)) << response->body.substr(0, 200);
      ASSERT_TRUE(converge(*world, seconds(30))) << violation();
      EXPECT_LE(TurnWatch::take_longest().count(), kTurnMax.count());
    }
  }

  static std::string with_long_value(const std::string& sql) {
    return "[[\"" + sql + "\",\"" + std::string(kLong, 'x') + "\"]]";
  }
};

TEST_F(ShortTurns, the_watch_sees_a_copy) {
  std::string copy;
  world->machine(0).as_step([&copy](node::Node&) { copy.assign(kLong, 'x'); });
  EXPECT_GT(TurnWatch::take_longest(), kTurnMax);
}

TEST_F(ShortTurns, a_long_write) {
  const std::string body = with_long_value("INSERT INTO t VALUES(length(?))");
  expect_short("/db/execute", body, R"("rows_affected":1)");
  expect_short("/db/request", body, R"("rows_affected":1)");
  expect_short("/db/execute?queue&wait", body, "sequence_number");
  expect_short("/db/load", "INSERT INTO t VALUES(1) --" + std::string(kLong, 'x'), "results");
}

TEST_F(ShortTurns, a_long_read) {
  for (const std::string level : {"none", "weak", "linearizable", "strong"})
    expect_short("/db/query?level=" + level, with_long_value("SELECT length(?)"), "[[6000000]]");
}

TEST_F(ShortTurns, many_rows_that_a_write_returns) {
  const std::string body =
      R"j(["WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i WHERE k<120000) )j"
      R"j(INSERT INTO t SELECT 0 FROM i RETURNING 'too long to stand in a string itself'"])j";
  expect_short("/db/request", body, "itself\"]]");
}

TEST_F(ShortTurns, many_statements_that_fail) {
  std::string body = R"(["x")";
  for (int i = 0; i < 110'000; ++i) body += R"(,"x")";
  body += ']';
  expect_short("/db/execute", body, "syntax error");
  expect_short("/db/execute?queue&wait", body, R"("errors":110001)");
}

TEST_F(ShortTurns, a_long_mistake) {
  const std::string body = "[\"" + std::string(kLong, 'x') + "\"]";
  expect_short("/db/execute", body, "error");
  expect_short("/db/execute", body.substr(0, kLong), "invalid");
  expect_short("/db/query", "[[\"SELECT ?\",1e" + std::string(kLong, '9') + "]]", "invalid number");
}

TEST_F(ShortTurns, a_long_body_where_none_belongs) {
  for (const char* target : {"/db/sql", "/settings", "/leader"})
    expect_short(target, with_long_value("SELECT 1"), "the limit here is 64 KiB");
}

TEST_F(ShortTurns, columns_that_owe_their_length_to_the_schema) {
  const std::string name(20'000, 'n');
  expect_short("/db/execute",
               "[\"CREATE TABLE IF NOT EXISTS " + name + "(a)\",\"CREATE TABLE IF NOT EXISTS u(a " +
                   std::string(60'000, 't') + ")\"]",
               "results");
  expect_short("/db/execute?associative&qualify_columns",
               "[\"WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i WHERE k<300) "
               "INSERT INTO " +
                   name + " SELECT 7 FROM i RETURNING a\"]",
               "n.a\":7}]");
  std::string columns = "a";
  for (int i = 0; i < 100; ++i) columns += ",a";
  expect_short("/db/execute", "[\"INSERT INTO u VALUES(7) RETURNING " + columns + "\"]", "7,7]]");
}

TEST_F(ShortTurns, a_long_target) {
  std::string target = "/db/query?tables=a";
  for (int i = 0; i < 400'000; ++i) target += ",a";
  expect_short(target, "[]", "more than 1000 tables");
  expect_short("/db/query?level=none&other=" + std::string(kLong, '+'), R"(["SELECT 7"])", "[[7]]");
}

TEST_F(ShortTurns, a_long_error_of_the_whole_request) {
  expect_short("/db/execute",
               R"j(["BEGIN","INSERT INTO t SELECT json_extract('{}', hex(zeroblob(3000000)))"])j",
               "0000");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
