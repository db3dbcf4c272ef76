// The executor's journal restores every page, although it stores few of them.
#include <gtest/gtest.h>

#include <string>

#include "sql/util/file_layout.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr const char* kFill =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "
    "INSERT INTO t SELECT i, i, randomblob(900) FROM n";
// It changes every page before it fails.
constexpr const char* kFailingUpdate =
    "UPDATE t SET b = randomblob(900), n = CASE id WHEN 2000 THEN NULL ELSE 0 END";

DatabaseOptions small_memory() {
  return {.cache_pages = 10, .overlay_pages = 4};
}

std::string rows_of(Rig& rig) {
  return rig.query(
      {"SELECT sha256(group_concat(id || ' ' || n || ' ' || hex(b))), count(*) FROM t"});
}

void fill(Rig& rig) {
  ASSERT_EQ(rig.run({"CREATE TABLE t(id INTEGER PRIMARY KEY, n NOT NULL, b)", kFill}),
            "(0,0); (2000,2000)");
}

TEST(RollbackJournals, undo_a_statement_that_has_spilled) {
  Rig rig(small_memory());
  fill(rig);
  const std::string before = rows_of(rig);
  ASSERT_TRUE(before.ends_with("',2000")) << before;
  EXPECT_EQ(rig.run({kFailingUpdate}), "!NOT NULL constraint failed: t.n");
  EXPECT_EQ(rows_of(rig), before);
}

// The pages that the first statement has committed are not under the overlay's top layer.
TEST(RollbackJournals, keep_what_an_earlier_statement_of_the_request_has_committed) {
  Rig expected(small_memory());
  Rig rig(small_memory());
  fill(expected);
  fill(rig);
  const char* const first = "UPDATE t SET n = -n WHERE id % 50 < 20";
  expected.run({first});
  EXPECT_TRUE(rig.run({first, kFailingUpdate}).ends_with("!NOT NULL constraint failed: t.n"));
  EXPECT_EQ(rows_of(rig), rows_of(expected));
  EXPECT_EQ(rig.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
}

TEST(RollbackJournals, take_no_second_copy_of_the_changed_pages) {
  Rig rig(small_memory());
  fill(rig);
  EXPECT_EQ(rig.run({"UPDATE t SET n = n + 1"}), "(2000,2000)");
  const DatabaseStatus status = rig.database->status();
  EXPECT_LT(status.temp_bytes_most, std::uint64_t{status.pages} * kPageBytes * 11 / 10);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
