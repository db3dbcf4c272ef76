// SQLite must accept the WAL and the wal-index that the applier writes as if it had written them.
#include "sql/pages/wal_writer.h"

#include <gtest/gtest.h>

#include "sql/engine/reader.h"
#include "tests/sql/support/pipeline.h"
#include "tests/sql/support/plain_sqlite.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kSummary[] =
    "SELECT count(*)||' '||sum(n)||' '||(SELECT * FROM pragma_integrity_check) AS s FROM t";

// One page for each row.
std::string add_rows(int count) {
  return "INSERT INTO t WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c LIMIT " +
         std::to_string(count) + ") SELECT 1,zeroblob(3000) FROM c";
}

// A read transaction that stays open.
class Snapshot {
 public:
  explicit Snapshot(Database& database) : reader_(database.new_reader().value()) {
    EXPECT_TRUE(connection().run(HostSql::begin_read));
    EXPECT_TRUE(connection().value_of("SELECT count(*) FROM sqlite_schema"));
  }
  std::string summary() { return connection().value_of(kSummary).value(); }

 private:
  Connection& connection() { return static_cast<ConnectionReader&>(*reader_).connection(); }
  std::unique_ptr<Reader> reader_;
};

class WalWriting : public testing::Test {
 protected:
  WalWriting() { rig.run({"CREATE TABLE t(n,b)", add_rows(5)}); }
  std::string read() { return Snapshot(*rig.database).summary(); }
  std::string recovered() const {
    return value_in_copy(*rig.disk.contents(kMainName), *rig.disk.contents(kWalName), kSummary);
  }
  std::string salts() const { return rig.disk.contents(kWalName)->substr(16, 8); }
  void checkpoint() { ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal)); }

  Rig rig{{.cache_pages = 10, .entry_pages = 100, .restart_patience = Duration::zero()}};
};

TEST_F(WalWriting, sqlite_recovers_a_copy_of_the_wal) {
  EXPECT_EQ(recovered(), "5 5 ok");
  rig.run({add_rows(300), "UPDATE t SET n=2"});
  EXPECT_EQ(recovered(), "305 610 ok");
  rig.run({"DELETE FROM t WHERE rowid>2", "VACUUM"});
  EXPECT_EQ(recovered(), "2 4 ok");
}

TEST_F(WalWriting, sqlite_recovers_no_frame_from_before_a_restart_of_the_wal) {
  for (int i = 0; i < 10; ++i) rig.run({"UPDATE t SET n=n+1"});
  const std::string before = salts();
  checkpoint();
  rig.run({"UPDATE t SET n=0"});
  EXPECT_NE(salts(), before);
  EXPECT_EQ(recovered(), "5 0 ok");
}

TEST_F(WalWriting, sqlite_recovers_no_frame_of_an_unfinished_run) {
  const auto run = Pipeline(*rig.database, Term{1}).propose({command({add_rows(300)})}).value();
  ASSERT_TRUE(rig.apply(std::span(run.entries).first(run.entries.size() - 1)));
  EXPECT_EQ(recovered(), "5 5 ok");
  rig.run({"UPDATE t SET n=3"});
  EXPECT_EQ(recovered(), "5 15 ok");
  EXPECT_EQ(read(), "5 15 ok");
}

TEST_F(WalWriting, continues_the_wal_that_a_restart_of_the_process_finds) {
  ASSERT_TRUE(rig.database->durable_point());
  rig.run({"UPDATE t SET n=100"});
  rig.options.seed = 9;
  rig.reopen();
  rig.run({"UPDATE t SET n=n+1"});
  EXPECT_EQ(recovered(), "5 10 ok");
}

// The first region of the wal-index has 4062 frames, and each further one 4096.
TEST_F(WalWriting, readers_find_frames_in_every_region_of_the_index) {
  rig.run({add_rows(95)});
  int updates = 0;
  for (int round = 0; round < 2; ++round) {
    std::vector<std::pair<Snapshot, std::string>> snapshots;
    while (rig.database->status().wal_bytes < 8300 * kFrameBytes) {
      rig.run({"UPDATE t SET n=" + std::to_string(++updates + 1)});
      const std::string expected = "100 " + std::to_string(100 * (updates + 1)) + " ok";
      ASSERT_EQ(read(), expected);
      if (updates % 20 == 0) snapshots.emplace_back(Snapshot(*rig.database), expected);
    }
    for (auto& [snapshot, expected] : snapshots) EXPECT_EQ(snapshot.summary(), expected);
    EXPECT_EQ(recovered(), read());
    snapshots.clear();
    // The second round meets the slots that the first has left in the index.
    checkpoint();
    ASSERT_EQ(rig.database->status().wal_bytes, 0U);
  }
}

TEST_F(WalWriting, does_not_restart_under_a_reader_that_uses_it) {
  const std::string before = salts();
  {
    Snapshot pinned(*rig.database);
    checkpoint();
    ASSERT_EQ(rig.database->durable().wal_frames, 0U);
    for (int i = 0; i < 5; ++i) rig.run({"UPDATE t SET n=n+1"});
    checkpoint();
    EXPECT_EQ(salts(), before);
    EXPECT_EQ(pinned.summary(), "5 5 ok");
  }
  checkpoint();
  rig.run({"UPDATE t SET n=n+1"});
  EXPECT_NE(salts(), before);
  EXPECT_EQ(read(), "5 35 ok");
}

TEST_F(WalWriting, restarts_beside_a_reader_that_uses_the_main_file_only) {
  const std::string before = salts();
  checkpoint();
  Snapshot pinned(*rig.database);
  rig.run({"UPDATE t SET n=2"});
  EXPECT_NE(salts(), before);
  checkpoint();
  EXPECT_EQ(pinned.summary(), "5 5 ok");
  EXPECT_EQ(read(), "5 10 ok");
}

// After the failure, either the same entries are applied again or another transaction replaces
// them.
TEST_F(WalWriting, a_full_disk_at_any_write_publishes_nothing) {
  int refusals = 0;
  for (const bool restarts : {false, true}) {
    for (int writes = 0;; ++writes) {
      SCOPED_TRACE(writes);
      rig.run({"DELETE FROM t WHERE rowid>5", "UPDATE t SET n=1", "VACUUM"});
      if (restarts) checkpoint();
      const auto run = Pipeline(*rig.database, Term{1}).propose({command({add_rows(280)})}).value();
      int left = writes;
      rig.disk.observe([&](std::string_view op, std::string_view, std::uint64_t, std::string_view) {
        if (op == "write" && --left == 0) rig.disk.set_full(true, sim::kCopyOnWrite);
      });
      rig.disk.set_full(writes == 0, sim::kCopyOnWrite);
      const Status applied = rig.apply(run.entries);
      rig.disk.observe(nullptr);
      rig.disk.set_full(false);
      if (applied) break;
      ++refusals;
      ASSERT_EQ(applied.error().code, Errc::no_space);
      ASSERT_EQ(read(), "5 5 ok");
      const std::uint64_t done =
          rig.database->status().applied.next().value - run.entries[0].index.value;
      if (writes % 2 == 0)
        ASSERT_TRUE(rig.apply(std::span(run.entries).subspan(done)));
      else
        rig.run({add_rows(280)});
      ASSERT_EQ(read(), "285 285 ok");
      ASSERT_EQ(recovered(), "285 285 ok");
    }
  }
  EXPECT_GE(refusals, 10);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
