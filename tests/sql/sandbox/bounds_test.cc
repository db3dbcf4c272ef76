// What a request may cost, and what its failure means: that of its client, on every replica alike,
// whatever a replica remembers, when the failure shows, and who shares its batch.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "base/bugs.h"
#include "tests/sql/support/same_answer.h"
#include "tests/sql/support/support.h"
#include "tests/sql/support/sync_module.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kNumbers[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 60) ";

struct Count {
  int failures = 0;
  int trials = 0;
};

// A bound that sets in somewhere in [first, end): below, the probe fails in one way; above, it does
// not; and at each, replicas agree.
void count_failures(const std::vector<std::vector<Text>>& setup, const std::vector<Text>& probe,
                    std::uint64_t first, std::uint64_t end, std::uint64_t stride,
                    const std::function<RequestLimits(std::uint64_t)>& limits_of,
                    const Options& options = {}) {
  Count count;
  for (std::uint64_t limit = first; limit < end; limit += std::max(stride, limit / 20)) {
    const std::string shown = same_answer(limits_of(limit), setup, probe, options);
    ++count.trials;
    const bool fails =
        shown.find('!') != std::string::npos || shown.find("error") != std::string::npos;
    count.failures += fails ? 1 : 0;
    if (testing::Test::HasFailure()) {
      ADD_FAILURE() << "at " << limit << ": " << shown;
      break;
    }
  }
  EXPECT_GT(count.failures, 2);
  EXPECT_LT(count.failures, count.trials);
}

struct Story {
  const char* name;
  std::vector<std::vector<Text>> setup;
  std::vector<Text> probe;
};

std::vector<Story> stories() {
  std::vector<Text> views{"CREATE TABLE t(a,b)", "INSERT INTO t VALUES(1,2)",
                          "CREATE VIEW v0 AS SELECT a,b FROM t"};
  for (int i = 1; i <= 12; ++i)
    views.emplace_back("CREATE VIEW v" + std::to_string(i) + " AS SELECT a,b FROM v" +
                       std::to_string(i - 1));
  const std::vector<Text> tables{
      "CREATE TABLE t(a INTEGER PRIMARY KEY,b UNIQUE)", "CREATE TABLE u(x)",
      "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO u VALUES(new.b); END"};
  return {
      {"views", {views, {"INSERT INTO t SELECT * FROM v12"}}, {"INSERT INTO t SELECT * FROM v12"}},
      {"trigger",
       {tables, {"INSERT INTO t(b) VALUES(0)"}},
       {"INSERT INTO t(b) VALUES(1)", std::string(kNumbers) + "INSERT INTO t(b) SELECT i+9 FROM n",
        "INSERT INTO t(b) VALUES(2) RETURNING *"}},
      {"fts5",
       {{"CREATE VIRTUAL TABLE f USING fts5(a)"}, {"INSERT INTO f VALUES('a b c'),('d e f')"}},
       {"INSERT INTO f VALUES('x y z')", "INSERT INTO o SELECT rowid+7 FROM f('q')"}},
      {"fts4",
       {{"CREATE VIRTUAL TABLE f USING fts4(a)"}, {"INSERT INTO f VALUES('a b c'),('d e f')"}},
       {"INSERT INTO f VALUES('x y z')", "DELETE FROM f WHERE rowid=1"}},
      {"json",
       {{"CREATE TABLE t(a)", "INSERT INTO t SELECT value FROM json_each('[1,2]')"}},
       {"INSERT INTO t SELECT value FROM json_each('[1,2,3]')",
        "INSERT INTO t SELECT name FROM pragma_table_info('t')"}},
  };
}

class BoundsSweep : public testing::TestWithParam<std::size_t> {
 protected:
  const Story story = stories()[GetParam()];
};

TEST_P(BoundsSweep, of_steps_set_in_at_the_same_step_whatever_a_replica_remembers) {
  SCOPED_TRACE(story.name);
  count_failures(story.setup, story.probe, 40, 80'000, 1,
                 [](std::uint64_t steps) { return RequestLimits{.steps_max = steps}; });
}

TEST_P(BoundsSweep, of_memory_set_in_at_the_same_byte_whatever_a_replica_remembers) {
  SCOPED_TRACE(story.name);
  count_failures(story.setup, story.probe, 500, 600'000, 1,
                 [](std::uint64_t bytes) { return RequestLimits{.memory_bytes_max = bytes}; });
}

INSTANTIATE_TEST_SUITE_P(Stories, BoundsSweep, testing::Range<std::size_t>(0, 5));

TEST(Bounds, of_memory_end_a_statement_and_spare_others) {
  const RequestLimits limits{.memory_bytes_max = 4 << 20};
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(x)"}};
  const std::string probe = "INSERT INTO t SELECT length(hex(zeroblob(3000000)))";
  for (const bool transaction : {false, true})
    EXPECT_EQ(same_answer(limits, setup, {probe}, {.transaction = transaction}), "!out of memory");
  EXPECT_EQ(same_answer({.memory_bytes_max = 16 << 20}, setup, {probe}), "(1,1)");
}

TEST(Bounds, of_memory_end_a_read_alone) {
  Rig rig({.limits = {.memory_bytes_max = 8u << 20}});
  const std::string numbers =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 3000) ";
  EXPECT_EQ(rig.query({numbers + "SELECT length(group_concat(hex(zeroblob(5000)))) AS c FROM n",
                       "SELECT 1 AS c"}),
            "?!out of memory; c [] 1");
  // As much in sorting goes to the disk.
  EXPECT_EQ(
      rig.query({numbers + "SELECT max(i) AS c FROM (SELECT i, hex(zeroblob(5000)) AS x FROM n "
                           "ORDER BY x, i DESC LIMIT -1 OFFSET 1)"}),
      "c [] 2999");
}

// A short statement may owe long names and errors to the schema.
TEST(Bounds, of_what_is_returned_hold_for_names_and_errors_too) {
  const RequestLimits limits{.result_bytes_max = 100'000};
  const std::string name(40'000, 'n');
  const std::vector<std::vector<Text>> setup{
      {"CREATE TABLE t(a)", "CREATE VIEW v AS SELECT a AS " + name + " FROM t",
       "CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT,'" + name + "'); END",
       "INSERT INTO t VALUES(1)"}};
  const auto ends_with = [&](const std::string& statement) {
    const std::string shown =
        same_answer(limits, setup, {statement, statement, statement, statement, "SELECT 1"});
    EXPECT_LT(shown.size(), 200'000u);
    return shown.ends_with("!result too large; ?!result too large") ||
           shown.ends_with("!result too large; !result too large");
  };
  EXPECT_TRUE(ends_with("UPDATE t SET a=2 WHERE 0 RETURNING a AS " + name));
  EXPECT_TRUE(ends_with("DELETE FROM t"));
}

TEST(Bounds, of_what_is_returned_take_the_statement_back) {
  const RequestLimits limits{.result_bytes_max = 100'000};
  const std::vector<std::vector<Text>> setup{
      {"CREATE TABLE t(a)", std::string(kNumbers) + "INSERT INTO t SELECT i FROM n"}};
  const std::vector<Text> probe{"UPDATE t SET a=a+100 WHERE a=1",
                                "UPDATE t SET a=a+1000 RETURNING zeroblob(6000)",
                                "UPDATE t SET a=a+100 WHERE a=2"};
  EXPECT_EQ(same_answer(limits, setup, probe), "(1,1); ?!result too large; (1,1)");
  EXPECT_EQ(same_answer(limits, setup, probe, {.transaction = true}), "(1,1); ?!result too large");
  // All that a request returns counts together, and what failed does not.
  const std::string some = "UPDATE t SET a=a RETURNING zeroblob(900)";
  const std::string shown = same_answer(limits, setup, {probe[1], some, some, "SELECT 1"},
                                        {.kind = wire::CommandKind::request});
  EXPECT_EQ(shown.substr(0, 20), "?!result too large; ");
  EXPECT_NE(shown.find("?!result too large; 1 ["), std::string::npos);

  Rig rig({.limits = limits});
  rig.run(setup[0]);
  rig.run(probe);
  EXPECT_EQ(rig.query({"SELECT sum(a) AS s FROM t"}), "s [] 2030");
}

TEST(Bounds, of_growth_end_a_statement_that_would_fill_every_disk) {
  const RequestLimits limits{.growth_bytes_max = 1 << 20};
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(x)"}};
  const std::vector<Text> endless{
      "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) "
      "SELECT zeroblob(100000) FROM n"};
  EXPECT_EQ(same_answer(limits, setup, endless), "!database or disk is full");
  EXPECT_EQ(same_answer(limits, setup, {"INSERT INTO t VALUES(zeroblob(900000))"}), "(1,1)");
  // Each request has it anew, and room that there is already costs nothing.
  Rig rig({.limits = limits});
  rig.run(setup[0]);
  for (int i = 1; i <= 3; ++i)
    EXPECT_EQ(rig.run({"INSERT INTO t VALUES(zeroblob(900000))"}), "(" + std::to_string(i) + ",1)");
  EXPECT_EQ(rig.run({"DELETE FROM t"}), "(3,3)");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(zeroblob(2500000))"}), "(1,1)");
}

// What full text tables hold back they write as the transaction ends: that fails for the request
// that wrote the rows, and for no other.
TEST(Bounds, of_growth_hold_when_a_module_writes_only_at_the_end) {
  for (const char* module : {"fts4", "fts5"}) {
    const std::string words =
        "INSERT INTO f SELECT (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT "
        "4000) SELECT group_concat('w'||i,' ') FROM n)";
    const std::vector<std::vector<Text>> setup{
        {"CREATE VIRTUAL TABLE f USING " + std::string(module) + "(a)",
         "CREATE TABLE IF NOT EXISTS o(x)"}};
    for (const bool transaction : {false, true}) {
      SCOPED_TRACE(module);
      count_failures(setup, {words, "INSERT INTO f VALUES('one')"}, 4096, 200'000, 4096,
                     [](std::uint64_t bytes) { return RequestLimits{.growth_bytes_max = bytes}; },
                     {.transaction = transaction});
    }
  }
}

// 39 tables of a WITH, each of the one before twice: under two kilobytes of text.
std::string doubling() {
  std::string sql = "WITH a0(x) AS (SELECT 1)";
  for (int i = 1; i < 40; ++i) {
    const std::string before = "a" + std::to_string(i - 1);
    sql += ",a" + std::to_string(i) + "(x) AS (SELECT l.x FROM " + before + " l, " + before + " r)";
  }
  return sql + " SELECT * FROM a39";
}

// What SQLite goes through again for each part of a statement, without an allocation: time that
// grows with the square of the text.
TEST(Bounds, of_steps_counts_what_preparing_compares) {
  std::string branches;
  std::string sums = "sum(a) OVER (ORDER BY b)";
  std::string parts = "c0 AS (SELECT 1)";
  for (int i = 1; i < 300; ++i) {
    const std::string number = std::to_string(i);
    sums += ",sum(a) OVER (ORDER BY b+" + number + ")";
    parts += ",c" + number + " AS (SELECT 1)";
  }
  for (int i = 300; i < 3000; ++i) {
    const std::string number = std::to_string(i);
    branches += " WHEN " + number + " THEN " + number;
    parts += ",c" + number + " AS (SELECT 1)";
  }
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(a,b)"}};
  for (const std::string& query :
       {"SELECT CASE a" + branches + " END FROM t", "SELECT 1 FROM (SELECT " + sums + " FROM t)",
        "WITH " + parts + " SELECT * FROM c1"}) {
    const std::vector<Text> probe{"INSERT INTO t(a) " + query};
    const std::string shown = query.substr(0, 40);
    EXPECT_EQ(same_answer({.steps_max = 60'000}, setup, probe), "!execute timeout") << shown;
    EXPECT_TRUE(same_answer({}, setup, probe).starts_with("(")) << shown;
  }
}

// Names that are looked for among names; and what is wrong with them is said whatever was looked up
// between.
TEST(Bounds, of_steps_counts_names_that_are_looked_for) {
  std::string columns = "CREATE TABLE t(a";
  for (int i = 0; i < 1500; ++i) columns += ",c" + std::to_string(i);
  const auto insert = [](int names) {
    std::string text = "INSERT INTO t(a";
    for (int i = 1; i < names; ++i) text += ",c1499";
    return text + ") VALUES(1)";
  };
  std::string windows = "INSERT INTO t(a) SELECT count(*) OVER w1 FROM t WINDOW w0 AS ()";
  for (int i = 1; i < 1000; ++i) windows += ",w" + std::to_string(i) + " AS (w0)";
  const std::vector<std::vector<Text>> setup{{columns + ")"}};
  for (const std::string& text : {insert(1000), windows}) {
    const std::vector<Text> probe{text};
    EXPECT_EQ(same_answer({.steps_max = 60'000}, setup, probe), "!execute timeout") << text[12];
  }
  EXPECT_EQ(same_answer({}, setup, std::vector<Text>{windows}), "(1,0)");
  for (int names = 2; names < 300; names += 7)
    EXPECT_EQ(same_answer({}, setup, std::vector<Text>{insert(names)}),
              "!1 values for " + std::to_string(names) + " columns");
}

TEST(Bounds, of_memory_and_steps_hold_while_a_statement_is_prepared) {
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(x)"}};
  const std::vector<Text> probe{"INSERT INTO t " + doubling()};
  EXPECT_EQ(same_answer({.memory_bytes_max = 8 << 20}, setup, probe), "!out of memory");
  EXPECT_EQ(same_answer({.steps_max = 200'000}, setup, probe), "!execute timeout");
  Rig rig;
  rig.run(setup[0]);
  EXPECT_EQ(rig.query({doubling()}), "?!out of memory");
  EXPECT_EQ(rig.query({doubling()}, {.timeout = milliseconds(1)}), "?!query timeout");
  EXPECT_EQ(rig.query({"SELECT 1"}), "1 [] 1");
}

TEST(Bounds, of_steps_count_many_short_statements_and_long_values) {
  // Prepared afresh, each is shorter than the progress handler's reach.
  std::string many;
  for (int i = 0; i < 300; ++i) many += "UPDATE t SET a=a+1;";
  const std::vector<std::vector<Text>> setup{
      {"CREATE TABLE t(a,b)", std::string(kNumbers) + "INSERT INTO t(a) SELECT i FROM n"},
      {"UPDATE t SET a=a+1"}};
  const auto steps = [](std::uint64_t max) { return RequestLimits{.steps_max = max}; };
  count_failures(setup, {many}, 20'000, 500'000, 9'973, steps);
  const std::string value(100'000, 'x');
  const std::vector<Text> probe{{"UPDATE t SET b=:v", {{"v", value}}}};
  count_failures(setup, probe, 10'000, 1'000'000, 49'999, steps);
}

TEST(Bounds, switchable_bug_rough_budget_final_refuses_what_keeps_to_the_bound) {
  const auto counted = [] {
    Rig rig({.limits = {.steps_max = 100'000}});
    return rig.request(
        {"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 2000) "
         "SELECT count(*) AS c FROM n"});
  };
  EXPECT_EQ(counted(), "c [] 2000");
  switch_bug_on(Bug::rough_budget_final);
  EXPECT_EQ(counted(), "?!query timeout");
  switch_bug_on(Bug::none);
}

// A statement that has done all it does is told so, though its last step was one too many.
TEST(Bounds, of_steps_never_call_a_failure_what_has_happened) {
  int done = 0;
  int refused = 0;
  for (std::uint64_t steps = 1; steps < 300; ++steps) {
    Rig rig({.step_limit = steps});
    rig.run({"CREATE TABLE t(x)"});
    const std::string shown = rig.run({"INSERT INTO t VALUES(1)"}, {.timeout = seconds(1)});
    const bool stands = rig.query({"SELECT count(*) AS c FROM t"}) == "c [] 1";
    ASSERT_EQ(shown, stands ? "(1,1)" : "!execute timeout") << steps;
    ++(stands ? done : refused);
  }
  EXPECT_GT(done, 20);
  EXPECT_GT(refused, 20);
}

TEST(Bounds, a_module_that_fails_at_the_end_fails_its_request_alone) {
  const SyncModule module;
  const std::vector<Text> schema{"CREATE TABLE t(x)", "CREATE VIRTUAL TABLE s USING fts3tokenize"};
  const std::vector<std::string> commands{
      command(schema),
      command({"INSERT INTO t VALUES(1)"}),
      command({"INSERT INTO s VALUES('good')", "INSERT INTO t VALUES(2)"}),
      command(
          {"INSERT INTO t VALUES(3)", "INSERT INTO s VALUES('bad')", "INSERT INTO t VALUES(4)"}),
      command({"INSERT INTO t VALUES(5)", "INSERT INTO s VALUES('bad')"}, {.transaction = true}),
      command({"BEGIN; INSERT INTO t VALUES(6); INSERT INTO s VALUES('bad'); COMMIT"}),
      command({"INSERT INTO t VALUES(7)"})};
  Rig together;
  const auto shown = together.batch(commands);
  ASSERT_EQ(shown.size(), commands.size()) << shown[0];
  EXPECT_EQ(shown[1], "(1,1)");
  EXPECT_EQ(shown[3].substr(0, 8), "(3,1); !") << shown[3];
  EXPECT_EQ(shown[3].substr(shown[3].size() - 5), "(4,1)") << shown[3];
  EXPECT_EQ(shown[4].substr(0, 7), "error: ") << shown[4];
  EXPECT_NE(shown[5].find('!'), std::string::npos) << shown[5];
  EXPECT_EQ(together.query({"SELECT group_concat(x) AS c FROM t"}), "c [] '1,2,3,4,7'");
  Rig apart({.seed = 3, .cache_pages = 10});
  for (std::size_t i = 0; i < commands.size(); ++i) {
    EXPECT_EQ(apart.batch({commands[i]})[0], shown[i]) << i;
    ASSERT_TRUE(apart.database->durable_point());
    apart.reopen();
  }
  EXPECT_EQ(apart.content(), together.content());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
