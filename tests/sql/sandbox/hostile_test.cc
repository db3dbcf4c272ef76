// What a client can send that SQLite itself takes badly: it fails the statement, the same on every
// replica, and nothing else.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// What the data's own doing makes malformed: an index on an expression that has another value
// since. It fails the statements that meet it, alike on every replica, and no node.
TEST(Hostile, an_index_that_contradicts_its_table_fails_its_statements_alone) {
  const std::vector<std::vector<Text>> commands{
      {"CREATE TABLE t(a)", "INSERT INTO t VALUES(1),(2),(3)", "CREATE INDEX i ON t(\"b\")",
       "ALTER TABLE t ADD COLUMN b"},
      {"CREATE TABLE j(a)", "CREATE INDEX x ON j(json_array(a))",
       "INSERT INTO j SELECT json_group_array(1)"},
      {"INSERT INTO t(a) VALUES(4)"},
      {"DELETE FROM t WHERE a=2"},
      {"INSERT INTO t(a) VALUES(5)", "DELETE FROM j WHERE rowid<3", "INSERT INTO t(a) VALUES(6)"},
      {"DELETE FROM t WHERE a=3"},
      {"INSERT INTO t(a) VALUES(7)"}};
  Rig together;
  std::vector<std::string> all;
  for (const auto& texts : commands) all.push_back(command(texts));
  const auto shown = together.batch(all);
  ASSERT_EQ(shown.size(), commands.size());
  EXPECT_TRUE(shown[3].contains("malformed")) << shown[3];
  EXPECT_EQ(together.query({"SELECT count(*) AS c FROM t NOT INDEXED"}), "c [] 7");
  Rig apart({.seed = 3, .cache_pages = 10});
  for (std::size_t i = 0; i < all.size(); ++i) {
    EXPECT_EQ(apart.batch({all[i]})[0], shown[i]) << i;
    ASSERT_TRUE(apart.database->durable_point());
    apart.reopen();
  }
}

// Both once went as deep as they were told, past the end of the stack.
TEST(Hostile, nesting_is_bounded) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  std::string queries;
  for (int i = 0; i < 60'000; ++i) queries += "SELECT * FROM (";
  EXPECT_TRUE(rig.query({queries}).contains("nested too deeply"));
  EXPECT_TRUE(rig.run({"INSERT INTO t " + queries}).contains("nested too deeply"));
  std::string calls = "1";
  for (int i = 0; i < 990; ++i) calls = "abs(" + calls + ")";
  EXPECT_TRUE(rig.run({"INSERT INTO t SELECT " + calls}).starts_with("(")) << "SQLite allows 1,000";
  // As deep as the parser's stack lets it be: the stack of the lane must hold it.
  for (int levels = 700; levels > 0; levels -= 5) {
    std::string nested = "1 AS x";
    for (int i = 0; i < levels; ++i) nested = "* FROM (SELECT " + nested + ")";
    const std::string shown = rig.query({"SELECT " + nested});
    if (shown.starts_with("?!")) continue;
    EXPECT_EQ(shown, "x [] 1");
    EXPECT_GT(levels, 300);
    break;
  }
  std::string arrays;
  for (std::uint32_t left = 5 * 300'000; left > 0; left -= 5) {
    const std::uint32_t inside = left - 5;
    arrays += '\xeb';
    for (const int shift : {24, 16, 8, 0}) arrays += static_cast<char>(inside >> shift);
  }
  for (const char* call :
       {"json(?)", "json_extract(?,'$')", "json_array(jsonb(?))", "json_pretty(?)", "?->'$'",
        "json_patch(?,'{}')", "json_group_array(json(?))", "json_object('a',jsonb(?))"}) {
    const std::string text = "INSERT INTO t SELECT " + std::string(call);
    const std::string failed = rig.run({{text, {{"", wire::BlobBytes{arrays}}}}});
    EXPECT_TRUE(failed.contains("JSON") || failed.starts_with("(")) << call << failed;
  }
  EXPECT_EQ(rig.query({"SELECT json_extract(json('[[[7]]]'),'$[0][0][0]') AS c"}), "c [] 7");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
