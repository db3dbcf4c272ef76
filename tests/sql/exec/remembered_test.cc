// What SQLite remembers of a schema, and works out anew where a node has just started, costs an
// entry the same: a db_timeout sets in on all replicas or on none.
#include <gtest/gtest.h>

#include "tests/sql/support/same_answer.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string number(int i) {
  return std::to_string(i);
}

std::vector<Text> nested_views(int depth) {
  std::vector<Text> texts{"CREATE TABLE t(a,b)", "CREATE TABLE p(a,b)",
                          "CREATE VIEW v0 AS SELECT a,b FROM t"};
  for (int i = 1; i <= depth; ++i)
    texts.emplace_back("CREATE VIEW v" + number(i) + " AS SELECT a,b FROM v" + number(i - 1));
  texts.emplace_back("CREATE TRIGGER g INSTEAD OF INSERT ON v" + number(depth) +
                     " BEGIN INSERT INTO p VALUES(new.a,new.b); END");
  return texts;
}

// Of timeouts from one that is too short to one that is long enough.
void expect_agreement(const std::vector<std::vector<Text>>& setup, const Text& probe,
                      int longest_ms) {
  int refused = 0;
  int done = 0;
  for (int us = 1500; us <= longest_ms * 1000; us *= 3) {
    SCOPED_TRACE(us);
    const std::string shown = same_answer({}, setup, {probe}, {.timeout = microseconds(us)});
    ++(shown == "!execute timeout" ? refused : done);
  }
  EXPECT_GT(refused, 0);
  EXPECT_GT(done, 0);
}

// Nothing else has asked for the columns of the views, and what asks does so while it runs.
TEST(Remembered, columns_of_views_cost_as_where_nothing_is_known_of_them) {
  expect_agreement(
      {nested_views(100), {"INSERT INTO t SELECT count(*),0 FROM pragma_table_info('v100')"}},
      "INSERT INTO v100 VALUES(1,2)", 400);
}

TEST(Remembered, views_cost_as_where_another_statement_has_used_them) {
  std::vector<std::vector<Text>> setup{nested_views(120)};
  for (int i = 1; i < 120; i += 5) setup.push_back({"INSERT INTO p SELECT * FROM v" + number(i)});
  expect_agreement(setup, "INSERT INTO p SELECT * FROM v120", 400);
}

TEST(Remembered, tables_of_modules_cost_as_where_none_was_used) {
  std::string columns = "c0";
  for (int i = 1; i < 250; ++i) columns += ",c" + number(i);
  std::vector<Text> schema{"CREATE TABLE t(a)"};
  std::vector<std::vector<Text>> setup(1);
  std::string trigger = "CREATE TRIGGER g AFTER INSERT ON t WHEN new.a<0 BEGIN ";
  for (int i = 0; i < 25; ++i) {
    schema.emplace_back("CREATE VIRTUAL TABLE f" + number(i) + " USING fts5(" + columns + ")");
    setup.push_back({"DELETE FROM f" + number(i) + " WHERE rowid=1"});
    trigger += setup.back()[0].sql + ";";
  }
  schema.emplace_back(trigger + " END");
  setup[0] = schema;
  expect_agreement(setup, "INSERT INTO t VALUES(2)", 800);
}

// FTS4 asks at its start for the columns of what its text is in.
TEST(Remembered, views_behind_full_text_cost_as_where_they_were_not_used) {
  std::vector<Text> schema = nested_views(100);
  schema.emplace_back("CREATE VIRTUAL TABLE f USING fts4(content='v100')");
  schema.emplace_back(
      "CREATE TRIGGER h AFTER INSERT ON t WHEN new.a<0 BEGIN DELETE FROM f WHERE docid=1; END");
  expect_agreement({schema,
                    {"INSERT INTO p SELECT count(*),0 FROM pragma_table_info('v100')"},
                    {"DELETE FROM f WHERE docid=1"}},
                   "INSERT INTO t VALUES(2,2)", 800);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
