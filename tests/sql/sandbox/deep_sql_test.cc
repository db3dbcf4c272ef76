// Entries and reads that would overflow SQLite's stack fail alone, alike on every replica. The
// entries are applied without the check that a node makes before it proposes, as are those that
// release 0.1.0 left in a log.
#include "tests/sql/support/deep_sql.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/sql/support/same_answer.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The stack is sized for the frames of a build without sanitizers.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kHasLargeFrames = true;
#elif defined(__has_feature)
// NOLINTBEGIN(misc-redundant-expression): without a sanitizer, both operands expand to 0.
constexpr bool kHasLargeFrames =
    __has_feature(address_sanitizer) || __has_feature(thread_sanitizer);
// NOLINTEND(misc-redundant-expression)
#else
constexpr bool kHasLargeFrames = false;
#endif

std::string refused_write() {
  return std::string("!") + kNestedTooDeeply;
}

std::string refused_read() {
  return '?' + refused_write();
}

// Views v0 to v<length>, each `before` + the previous view + `after`.
std::string view_chain(int length, const std::string& before, const std::string& after = "") {
  std::string text =
      "CREATE TABLE z(x); INSERT INTO z VALUES(1); CREATE VIEW v0 AS SELECT x FROM z;";
  for (int i = 1; i <= length; ++i) {
    text += "CREATE VIEW v" + std::to_string(i) + " AS " + before;
    text += " v" + std::to_string(i - 1) + after + ";";
  }
  return text;
}

TEST(DeepSql, a_deep_statement_fails_and_those_before_it_run) {
  const std::string deep = "SELECT " + collate_chain(200'000);
  EXPECT_EQ(same_answer({}, {}, {"INSERT INTO o " + deep}), refused_write());
  Rig rig;
  rig.run({"CREATE TABLE t(a)"});
  EXPECT_EQ(rig.query({deep}), refused_read());
  EXPECT_FALSE(rig.is_read_only({deep}));
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1); INSERT INTO t " + deep + "; DELETE FROM t",
                     "CREATE VIEW v AS " + deep,
                     "CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; " + deep + "; END",
                     "INSERT INTO t VALUES(2)"}),
            repeated(refused_write() + "; ", 3) + "(2,1)");
}

TEST(DeepSql, what_release_0_1_0_could_run_still_runs) {
  if (kHasLargeFrames) GTEST_SKIP() << "sanitizers enlarge stack frames";
  on_node_stack([] {
    Rig rig;
    rig.run({"CREATE TABLE t(a)"});
    EXPECT_EQ(rig.run({"INSERT INTO t SELECT " + collate_chain(174'000)}), "(1,1)");
    EXPECT_EQ(rig.run({"INSERT INTO t " + cte_chain(19, "x" + repeated("+1", 990))}), "(2,1)");
    rig.run({"CREATE VIEW v AS SELECT " + collate_chain(174'000) + " AS x"});
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
    EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM sqlite_schema"}), "c [] 2");
  });
}

TEST(DeepSql, a_chain_of_views_ends_in_an_error_on_every_path) {
  on_node_stack([] {
    // Each view nests 300 queries, so that few of them fill the stack.
    const std::string views =
        view_chain(200, "SELECT x FROM" + repeated("(SELECT x FROM", 299), repeated(")", 299));
    Rig rig;
    rig.run({views, "CREATE VIRTUAL TABLE f USING fts5(x, content=v200)",
             "CREATE TRIGGER g AFTER INSERT ON z BEGIN SELECT x FROM v200; END"});
    for (const char* sql : {"SELECT x FROM v200", "PRAGMA table_info(v200)", "SELECT x FROM f",
                            "SELECT name FROM pragma_table_info('v' || 200)"})
      EXPECT_EQ(rig.query({sql}), refused_read()) << sql;
    const std::vector<std::string> shown =
        rig.batch({command({"UPDATE z SET x=x+1"}), command({"INSERT INTO z VALUES(5)"}),
                   command({"UPDATE z SET x=x-1"})});
    EXPECT_EQ(shown.at(1), refused_write());
    EXPECT_EQ(rig.query({"SELECT x FROM v1"}), "x [] 1");
    EXPECT_EQ(rig.query({"SELECT nothing_of_the_kind"}), "?!no such column: nothing_of_the_kind");
  });
}

TEST(DeepSql, expressions_of_views_add_up) {
  on_node_stack([] {
    const std::string views = view_chain(30, "SELECT x" + repeated("+1", 900) + " AS x FROM");
    Rig rig;
    rig.run({views});
    EXPECT_EQ(rig.run({"INSERT INTO z SELECT x FROM v30"}), refused_write());
    EXPECT_EQ(rig.query({"SELECT x FROM v30"}), refused_read());
    EXPECT_EQ(rig.query({"SELECT x FROM v2"}), "x [] 1801");
    EXPECT_FALSE(rig.run({"DROP VIEW v30"}).starts_with('!'));
  });
}

TEST(DeepSql, generated_columns_add_up) {
  on_node_stack([] {
    Rig rig;
    rig.run({"CREATE TABLE t(c0)"});
    std::string shown;
    int columns = 0;
    while (++columns < 100 && !shown.starts_with('!')) {
      shown = rig.run({"ALTER TABLE t ADD COLUMN c" + std::to_string(columns) + " AS (c" +
                       std::to_string(columns - 1) + repeated("+1", 990) + ")"});
    }
    EXPECT_EQ(shown, refused_write());
    EXPECT_GT(columns, 20);
    EXPECT_FALSE(rig.run({"DROP TABLE t"}).starts_with('!'));
  });
}

TEST(DeepSql, a_file_with_a_deep_schema_is_not_loaded) {
  Rig rig;
  rig.run({"CREATE TABLE old(a)"});
  for (const char* page_size : {"4096", "1024"}) {
    const std::string file = made_by_sqlite(
        "PRAGMA page_size=" + std::string(page_size) +
        "; CREATE VIEW v AS SELECT 1; PRAGMA writable_schema=ON; UPDATE sqlite_schema SET sql="
        "'CREATE VIEW v AS SELECT 1" +
        repeated(" COLLATE a", 390'000) + "'");
    const std::string shown =
        rig.run({Text("file", {{"", wire::BlobBytes{file}}})}, {.kind = wire::CommandKind::load});
    EXPECT_TRUE(shown.contains("the definition of v is nested too deeply")) << shown;
  }
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM old"}), "c [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
