// A leader rebuilds the indexes that another version of SQLite has computed differently.
#include <gtest/gtest.h>

#include <string>

#include "sql/checksum/page_hash.h"
#include "sql/util/file_header.h"
#include "tests/sql/support/support.h"
#include "wire/page_entry.h"

namespace lockstep::sql {
namespace THIS_FILE {

// Applies an entry that makes the header name SQLite 3.46.0, which no build can have.
void mark_as_written_by_another_sqlite(Rig& rig) {
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  const storage::DurableState state = rig.database->durable();
  Page before;
  rig.disk.contents("db.sqlite").value().copy(before.data(), before.size());
  Page after = before;
  std::string_view("\x00\x2e\x7a\x70", 4).copy(after.data() + kSqliteVersionAt, 4);
  std::string diff;
  wire::append_diff(before, after, diff);
  wire::PageEntryWriter writer;
  writer.add(1, diff);
  const std::uint64_t hash = state.page_sum.value();
  const raft::Entry marked =
      entry(state.index.value + 1,
            writer.finish({.begins = true,
                           .commits = true,
                           .pages = rig.database->status().pages,
                           .hash_before = hash,
                           .hash_after = hash - page_hash(1, before) + page_hash(1, after)}));
  ASSERT_TRUE(rig.apply({&marked, 1}));
}

TEST(ComputedIndexes, a_stale_one_is_rebuilt_once_by_an_empty_batch) {
  Rig rig({.float_digits = 17});
  rig.run(
      {"CREATE TABLE t(v REAL)", "INSERT INTO t VALUES(0.1+0.2)", "CREATE INDEX i ON t(v||'')"});
  const bool had_more_digits = rig.query({"SELECT v||'' AS s FROM t"}) != "s [] '0.3'";
  if (!had_more_digits) GTEST_SKIP() << "this SQLite always keeps 15 digits";
  EXPECT_FALSE(rig.database->status().is_of_other_sqlite);
  mark_as_written_by_another_sqlite(rig);
  ASSERT_TRUE(rig.database->durable_point());
  rig.options.float_digits = 15;
  rig.reopen();
  const Text search = "SELECT count(*) AS c FROM t INDEXED BY i WHERE v||''='0.3'";
  EXPECT_TRUE(rig.database->status().is_of_other_sqlite);
  EXPECT_EQ(rig.query({search}), "c [] 0");
  ASSERT_TRUE(rig.writer->write_batch({}));
  EXPECT_FALSE(rig.database->status().is_of_other_sqlite);
  EXPECT_EQ(rig.query({search}), "c [] 1");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
