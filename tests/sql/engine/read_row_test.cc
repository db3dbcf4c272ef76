// Queries that share a read transaction, and queries on trial.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kCount[] = "SELECT count(*) AS n FROM t";

TEST(ReadRow, sees_what_was_committed_before_it_and_holds_nothing_after) {
  Rig rig;
  rig.run({"CREATE TABLE t(a)", "INSERT INTO t VALUES(1)"});
  rig.reader->begin_row();
  EXPECT_EQ(rig.query({kCount}), "n [] 1");
  rig.run({"INSERT INTO t VALUES(2)"});
  EXPECT_EQ(rig.query({kCount}), "n [] 1");
  ASSERT_TRUE(rig.reader->end_row());
  rig.reader->begin_row();
  EXPECT_EQ(rig.query({kCount}), "n [] 2");
  ASSERT_TRUE(rig.reader->end_row());
}

TEST(ReadRow, no_query_can_tell_that_it_is_in_one) {
  const std::vector<std::vector<Text>> queries = {{"BEGIN"},
                                                  {"COMMIT"},
                                                  {"SELECT 1; ROLLBACK"},
                                                  {"SAVEPOINT a", "RELEASE a"},
                                                  {"VACUUM"},
                                                  {"PRAGMA foreign_keys"},
                                                  {"SELECT * FROM pragma_foreign_keys"},
                                                  {"SELECT * FROM nothing_there"},
                                                  {"SELECT abs(-9223372036854775808) FROM t"},
                                                  {"INSERT INTO t VALUES(2)"},
                                                  {"SELECT a FROM t;"}};
  Rig rig;
  rig.run({"CREATE TABLE t(a)", "INSERT INTO t VALUES(1)"});
  for (const auto& query : queries) {
    for (const Options& options :
         {Options{.foreign_keys = false}, Options{.transaction = true, .foreign_keys = true}}) {
      const std::string alone = rig.query(query, options);
      rig.reader->begin_row();
      EXPECT_EQ(rig.query({kCount}, {.foreign_keys = false}), "n [] 1");
      EXPECT_EQ(rig.query(query, options), alone) << query.front().sql;
      EXPECT_EQ(rig.query({kCount}), "n [] 1");
      ASSERT_TRUE(rig.reader->end_row());
    }
  }
}

TEST(ReadRow, a_table_that_another_connection_made_is_found) {
  Rig rig;
  rig.run({"CREATE TABLE t(a)"});
  EXPECT_EQ(rig.query({"SELECT * FROM t"}), "a []");
  rig.run({"ALTER TABLE t ADD b", "CREATE TABLE u(c)"});
  rig.reader->begin_row();
  EXPECT_EQ(rig.query({"SELECT 1 AS n"}), "n [] 1");
  EXPECT_EQ(rig.query({"SELECT * FROM u"}), "c []");
  EXPECT_EQ(rig.query({"SELECT * FROM t"}), "a,b [,]");
  ASSERT_TRUE(rig.reader->end_row());
}

// Wherever the trial ends, in preparing, between rows or in a function, that is no answer.
TEST(Trial, answers_as_without_or_not_at_all) {
  Rig rig;
  for (const std::string kind : {"steps", "terms", "bytes"}) {
    unsigned passed = 0;
    unsigned failed = 0;
    for (std::size_t n = 1; n < 20'000; n = n * 3 / 2 + 1) {
      std::string sql = "WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i WHERE k<" +
                        std::to_string(n) + ") SELECT max(k) FROM i";
      if (kind == "bytes") sql = "SELECT instr(hex(zeroblob(" + std::to_string(100 * n) + ")),'1')";
      if (kind == "terms") {
        sql = "SELECT 0 IN (1";
        for (std::size_t i = 0; i < n; ++i) sql += ",1+" + std::to_string(i);
        sql += ") AS a";
      }
      const auto tried = rig.reader->query(command({sql}, {.kind = wire::CommandKind::query}),
                                           {.trial_steps = 3'000});
      const std::string right = rig.query({sql});
      EXPECT_FALSE(right.starts_with("?!")) << right;
      ++(tried ? passed : failed);
      if (tried) {
        EXPECT_EQ(show(*tried), right);
      } else {
        EXPECT_EQ(tried.error().code, Errc::not_short);
      }
    }
    EXPECT_GT(passed, 0u) << kind;
    EXPECT_GT(failed, 0u) << kind;
  }
}

TEST(Trial, a_short_read_passes_though_a_long_schema_has_changed) {
  Rig rig;
  for (int i = 0; i < 200; ++i) {
    rig.run({"CREATE TABLE t" + std::to_string(i) + "(a INTEGER PRIMARY KEY, b TEXT UNIQUE, c)"});
    if (i % 50 != 49) continue;
    const auto tried = rig.reader->query(
        command({"SELECT c FROM t0 WHERE a=1"}, {.kind = wire::CommandKind::query}),
        {.trial_steps = 3'000});
    ASSERT_TRUE(tried) << i;
    EXPECT_EQ(show(*tried), "c []");
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
