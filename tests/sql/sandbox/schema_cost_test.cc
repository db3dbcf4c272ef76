// What a schema makes statements cost beyond their own text: triggers that are compiled into them,
// and the schema itself, which is read again when it may have changed.
#include <gtest/gtest.h>

#include "tests/sql/support/same_answer.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string number(int i) {
  return std::to_string(i);
}

// A change of c0 fires a trigger that changes c1, and so on.
std::vector<Text> chain(int length) {
  std::string columns = "c0";
  for (int i = 1; i <= length; ++i) columns += ",c" + number(i);
  std::vector<Text> texts{"CREATE TABLE t(" + columns + ")", "INSERT INTO t(c0) VALUES(1)"};
  for (int i = 0; i < length; ++i)
    texts.emplace_back("CREATE TRIGGER g" + number(i) + " AFTER UPDATE OF c" + number(i) +
                       " ON t BEGIN UPDATE t SET c" + number(i + 1) + "=2; END");
  return texts;
}

TEST(SchemaCost, triggers_within_triggers_have_a_bound_before_the_stack_has) {
  EXPECT_EQ(same_answer({}, {chain(200)}, {"UPDATE t SET c0=3"}), "(1,1)");
  EXPECT_EQ(same_answer({}, {chain(600)}, {"UPDATE t SET c0=3"}),
            "!too many levels of trigger recursion");
  Rig rig;
  rig.run(chain(600));
  EXPECT_EQ(rig.query({"EXPLAIN UPDATE t SET c0=3"}), "?!too many levels of trigger recursion");
}

TEST(SchemaCost, compiling_triggers_counts) {
  std::vector<Text> triggers{"CREATE TABLE t(a INTEGER PRIMARY KEY,b)"};
  for (int i = 0; i < 150; ++i)
    triggers.emplace_back("CREATE TRIGGER g" + number(i) +
                          " AFTER UPDATE ON t BEGIN UPDATE t SET b=2; UPDATE OR IGNORE t SET b=2; "
                          "END");
  const Text probe = "UPDATE t SET b=3 WHERE a=7";
  EXPECT_EQ(same_answer({}, {triggers}, {probe}, {.timeout = milliseconds(5)}), "!execute timeout");
  EXPECT_EQ(same_answer({}, {triggers}, {probe}), "(1,0)");
}

TEST(SchemaCost, reading_the_schema_again_counts) {
  std::string columns = "c0";
  for (int i = 1; i < 500; ++i) columns += ",c" + number(i);
  std::vector<Text> tables;
  for (int i = 0; i < 10; ++i)
    tables.emplace_back("CREATE TABLE t" + number(i) + "(" + columns + ")");
  std::string pragmas;
  for (int i = 0; i < 30; ++i) pragmas += "PRAGMA x;";
  EXPECT_EQ(same_answer({}, {tables}, {pragmas}, {.timeout = milliseconds(50)}),
            "!execute timeout");
  EXPECT_EQ(same_answer({}, {tables}, {pragmas}).find('!'), std::string::npos);
}

// As a dump has them: otherwise the schema would be read again a thousand times.
TEST(SchemaCost, tables_made_in_a_row_cost_little) {
  std::vector<Text> dump;
  for (int i = 0; i < 500; ++i) {
    dump.emplace_back("CREATE TABLE t" + number(i) + "(a INTEGER PRIMARY KEY,b UNIQUE)");
    dump.emplace_back("INSERT INTO t" + number(i) + " VALUES(1,2)");
    dump.emplace_back("CREATE VIEW v" + number(i) + " AS SELECT * FROM t" + number(i));
  }
  dump.emplace_back("INSERT INTO t0 SELECT a+1,b+1 FROM v499");
  const std::string shown =
      same_answer({}, {{"CREATE TABLE x(a)"}}, dump, {.timeout = milliseconds(1500)});
  EXPECT_EQ(shown.find('!'), std::string::npos) << shown.substr(0, 300);
}

// SQLite would copy all that follows for each of them.
TEST(SchemaCost, many_statements_in_one_text_cost_what_each_costs) {
  std::string text;
  for (int i = 0; i < 30'000; ++i) text += "INSERT INTO t VALUES(" + number(i) + ");";
  EXPECT_EQ(same_answer({}, {{"CREATE TABLE t(a)"}}, {text}, {.timeout = seconds(1)}), "(30000,1)");
}

// Each column is the one before twice. SQLite prepares a SELECT of them all while it makes the
// table, where nobody looks at the budget.
TEST(SchemaCost, generated_columns_that_double_end_in_time) {
  std::string table = "CREATE TABLE d(a,g0 AS (a)";
  for (int i = 1; i < 40; ++i) {
    const std::string before = "g" + number(i - 1);
    table += ",g" + number(i) + " AS (" + before + "+" + before + ")";
  }
  EXPECT_EQ(same_answer({}, {{"CREATE TABLE t(a)"}}, {table + ")", "INSERT INTO t VALUES(1)"}),
            "!out of memory; (1,1)");
}

// Each connection of a node has all of it in memory, and reads it again when it may have changed.
TEST(SchemaCost, text_of_the_schema_has_a_bound) {
  const std::string kTooLong = "!the schema would have more than 4194304 bytes of text";
  const auto view = [](const std::string& name) {
    return "CREATE VIEW " + name + " AS SELECT '" + std::string(1'500'000, 'x') + "' AS a";
  };
  const std::vector<Text> two{view("v1"), view("v2")};
  EXPECT_EQ(same_answer({}, {{"CREATE TABLE t(a)"}, two}, {view("v3"), "INSERT INTO t VALUES(1)"}),
            kTooLong + "; (1,1)");
  EXPECT_EQ(same_answer({}, {two}, {"CREATE TABLE t(a)", view("v3"), "INSERT INTO t VALUES(1)"}),
            "(1,1); " + kTooLong + "; (1,1)");
  EXPECT_EQ(same_answer({}, {two}, {"DROP VIEW v1", view("v3")}).find('!'), std::string::npos);
  // A new name is there as often as the old one was.
  std::vector<Text> views{"CREATE TABLE t(a)"};
  for (int i = 0; i < 100; ++i)
    views.emplace_back("CREATE VIEW v" + number(i) + " AS SELECT a FROM t");
  const Text rename = "ALTER TABLE t RENAME TO " + std::string(50'000, 'n');
  for (const bool transaction : {false, true})
    EXPECT_EQ(same_answer({}, {views}, {rename}, {.transaction = transaction}), kTooLong);
  EXPECT_EQ(same_answer({}, {views}, {rename, "INSERT INTO t VALUES(1)"}), kTooLong + "; (1,1)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
