// What a request may cost, and that its failure concerns no other request of its batch.
#include <gtest/gtest.h>

#include "tests/sql/support/same_answer.h"
#include "tests/sql/support/support.h"
#include "tests/sql/support/sync_module.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kNumbers[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 60) ";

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

// 39 tables of a WITH, each of the one before twice: under two kilobytes of text.
std::string doubling() {
  std::string sql = "WITH a0(x) AS (SELECT 1)";
  for (int i = 1; i < 40; ++i) {
    const std::string before = "a" + std::to_string(i - 1);
    sql += ",a" + std::to_string(i) + "(x) AS (SELECT l.x FROM " + before + " l, " + before + " r)";
  }
  return sql + " SELECT * FROM a39";
}

TEST(Bounds, of_memory_hold_while_a_statement_is_prepared) {
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(x)"}};
  const std::vector<Text> probe{"INSERT INTO t " + doubling()};
  EXPECT_EQ(same_answer({.memory_bytes_max = 8 << 20}, setup, probe), "!out of memory");
  Rig rig;
  rig.run(setup[0]);
  EXPECT_EQ(rig.query({doubling()}), "?!out of memory");
  EXPECT_EQ(rig.query({"SELECT 1"}), "1 [] 1");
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
