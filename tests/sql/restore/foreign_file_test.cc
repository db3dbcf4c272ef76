// What becomes of SQLite files that were made elsewhere, whatever their pages look like.
#include "sql/restore/foreign_file.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/meta/at_rest.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kRows[] =
    "CREATE TABLE t(v UNIQUE); INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 "
    "FROM c WHERE x<5000) SELECT x FROM c; DELETE FROM t WHERE v%3=0; PRAGMA user_version=7;";

std::string taken(sim::SimDisk& disk, const std::string& file) {
  disk.put(kMainName, file);
  const Status done = adopt_file(disk, {});
  return done ? "" : done.error().text;
}

std::string value_in(sim::SimDisk& disk, const std::string& sql) {
  const auto database = Database::open(disk, {});
  if (!database) return database.error().text;
  EXPECT_EQ((*database)->counted_hash().value(), (*database)->status().hash);
  return show(
      *(*(*database)->new_reader())->query(command({sql}, {.kind = wire::CommandKind::query})));
}

TEST(ForeignFile, pages_of_any_kind_become_ours) {
  for (const char* odd :
       {"", "PRAGMA page_size=512;", "PRAGMA page_size=65536;", "PRAGMA auto_vacuum=1;",
        "PRAGMA page_size=1024; PRAGMA auto_vacuum=2;", "PRAGMA encoding='UTF-16be';"}) {
    sim::SimDisk disk{Rng(1)};
    EXPECT_EQ(taken(disk, made_by_sqlite(odd + std::string(kRows))), "") << odd;
    // Row ids stay, though nothing of the table depends on them.
    EXPECT_EQ(value_in(disk, "SELECT count(*) AS c, sum(v) AS s, sum(rowid) AS r FROM t"),
              "c,s,r [,,] 3334,8336667,8336667")
        << odd;
    EXPECT_EQ(value_in(disk, "PRAGMA user_version"), "user_version [] 7") << odd;
    const auto state = storage::look_at_manifest(disk);
    ASSERT_TRUE(state && *state);
    EXPECT_TRUE(storage::is_ownerless(**state));
  }
}

TEST(ForeignFile, what_cannot_be_a_database_of_ours_says_why) {
  const std::string good = made_by_sqlite(kRows);
  std::string torn = good.substr(0, good.size() / 2);
  std::string mixed = good;
  for (std::size_t page = 4096 * 3; page + 4096 < mixed.size(); page += 8192) mixed[page + 5] ^= 31;
  const auto why_not = [](const std::string& file) {
    sim::SimDisk disk{Rng(1)};
    const std::string text = taken(disk, file);
    EXPECT_FALSE(disk.contents("manifest"));
    return text;
  };
  EXPECT_EQ(why_not("SQLite format 3"), "it is not a SQLite database");
  EXPECT_EQ(why_not(std::string(8192, 'x')), "it is not a SQLite database");
  EXPECT_TRUE(why_not(torn).starts_with("it is malformed")) << why_not(torn);
  EXPECT_TRUE(why_not(mixed).starts_with("it is malformed")) << why_not(mixed);
}

// Answers that another cluster gave might stop this one, if they are none.
TEST(ForeignFile, the_table_of_keys_stays_or_is_refused) {
  sim::SimDisk disk{Rng(1)};
  Rig rig;
  rig.run({"CREATE TABLE t(v)"}, {.key = "k"});
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  const std::string own = *rig.disk.contents(kMainName);
  EXPECT_EQ(taken(disk, own), "");
  EXPECT_EQ(value_in(disk, "SELECT entry FROM sqlite_lockstep_keys"), "entry [integer] 1");
  sim::SimDisk other{Rng(1)};
  const std::string forged =
      taken(other,
            made_by_sqlite("CREATE TABLE x(v); PRAGMA writable_schema=ON; UPDATE sqlite_schema SET "
                           "name='sqlite_lockstep_keys', tbl_name='sqlite_lockstep_keys', "
                           "sql='CREATE TABLE sqlite_lockstep_keys(v)';"));
  EXPECT_NE(forged.find("sqlite_lockstep"), std::string::npos) << forged;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
