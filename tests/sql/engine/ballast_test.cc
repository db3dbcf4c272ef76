// A checkpoint on a disk that is full to the last byte.
#include "sql/engine/ballast.h"

#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint64_t kMiB = 1u << 20;

bool has_ballast(Rig& rig) {
  return rig.disk.contents(Ballast::kName).has_value();
}

std::uint64_t used(Rig& rig) {
  rig.disk.set_capacity(1024 * kMiB);
  const auto space = *rig.disk.space();
  return space.total_bytes - space.free_bytes;
}

// Rows, all of them at home; on a disk with so much room.
void begin(Rig& rig, std::uint64_t bytes) {
  rig.disk.set_capacity(bytes);
  rig.run({"CREATE TABLE t(x)",
           "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 2000) "
           "INSERT INTO t SELECT randomblob(500) FROM n"});
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
}

TEST(Ballast, is_what_a_checkpoint_needs_on_a_full_disk) {
  for (const bool with : {false, true}) {
    SCOPED_TRACE(with);
    Rig rig;
    begin(rig, 32 * kMiB);
    ASSERT_TRUE(has_ballast(rig));
    if (!with) {
      ASSERT_TRUE(rig.disk.remove(Ballast::kName));
    }
    rig.run({"INSERT INTO t SELECT x FROM t LIMIT 500"});
    rig.disk.set_capacity(used(rig));
    const auto done = rig.database->checkpoint(Checkpoint::restart_wal);
    EXPECT_EQ(done.has_value(), with);
    if (!done) {
      EXPECT_EQ(done.error().code, Errc::no_space);
    }
    EXPECT_FALSE(has_ballast(rig));
    // With room again it is taken again.
    rig.disk.set_capacity(64 * kMiB);
    rig.run({"UPDATE t SET x=1 WHERE rowid=1"});
    EXPECT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
    EXPECT_TRUE(has_ballast(rig));
    rig.reopen();
    EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 2500");
  }
}

TEST(Ballast, is_not_taken_where_there_is_plenty_or_too_little) {
  Rig plenty;
  begin(plenty, 4096 * kMiB);
  EXPECT_FALSE(has_ballast(plenty));
  Rig little;
  begin(little, 5 * kMiB);
  EXPECT_FALSE(has_ballast(little));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
