// What a schema makes statements cost beyond their own text.
#include <gtest/gtest.h>

#include "tests/sql/support/deep_sql.h"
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
  on_node_stack(
      [] { EXPECT_TRUE(same_answer({}, {chain(1200)}, {"UPDATE t SET c0=3"}).starts_with('!')); });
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

}  // namespace THIS_FILE
}  // namespace lockstep::sql
