// What log entries hold: every page that changed or appeared, in little space, and nothing that was
// rolled back.
#include <gtest/gtest.h>

#include <algorithm>

#include "sql/util/file_layout.h"
#include "tests/sql/support/support.h"
#include "wire/page_entry.h"

namespace lockstep::sql {
namespace THIS_FILE {

// About one page for each row.
std::string insert_rows(int count, const std::string& word) {
  return "INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT " +
         std::to_string(count) + ") SELECT replace(hex(zeroblob(450)),'00','" + word + "') FROM n";
}

class Sealing : public testing::Test {
 protected:
  Sealing() {
    rig.keeps_log = true;
    rig.run({"CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES(1,1)"});
  }
  // The payloads of the entries that the request adds to the log.
  std::string logged_by(const std::vector<Text>& texts, const Options& options = {}) {
    const std::size_t before = rig.log.size();
    shown = rig.run(texts, options);
    std::string bytes;
    for (const raft::Entry& each : std::span(rig.log).subspan(before)) bytes += each.payload.view();
    return bytes;
  }
  void free_pages(int count) {
    rig.run({insert_rows(count, "oldvalue"), "DELETE FROM t WHERE id>1"});
  }
  static std::string file_of(Rig& replica) {
    EXPECT_TRUE(replica.database->checkpoint(Checkpoint::restart_wal));
    return replica.disk.contents(kMainName).value();
  }

  // The small cache makes SQLite write pages before it knows whether they will be committed.
  Rig rig{{.cache_pages = 10, .overlay_pages = 16}};
  std::string shown;
};

// SQLite does not journal a free page that it reuses, so a rollback leaves the new rows in it.
TEST_F(Sealing, rows_that_were_rolled_back_are_in_no_entry) {
  const std::string rejected = insert_rows(200, "REJECTED");
  const std::string kept = insert_rows(3, "accepted");
  const std::vector<std::pair<std::vector<Text>, bool>> requests{
      {{rejected, "INSERT INTO t VALUES(1,1)"}, true},
      {{rejected + " UNION ALL SELECT abs(-9223372036854775807-1)"}, false},
      {{"BEGIN", rejected, "ROLLBACK", kept}, false},
      {{"BEGIN", rejected}, false},
      {{"BEGIN", rejected, "INSERT OR ROLLBACK INTO t VALUES(1,1)", kept}, false},
      {{"SAVEPOINT a", kept, "SAVEPOINT b", rejected, "ROLLBACK TO b", kept, "RELEASE a"}, false},
      {{"SAVEPOINT a", rejected, "/* undo */ RollBack TO a", kept}, true}};
  for (std::size_t i = 0; i < requests.size(); ++i) {
    free_pages(300);
    const std::string bytes = logged_by(requests[i].first, {.transaction = requests[i].second});
    EXPECT_EQ(bytes.find("REJECTED"), std::string::npos) << i << ": " << shown;
    EXPECT_LT(bytes.size(), 30'000U) << i << ": " << shown;
    EXPECT_EQ(file_of(rig).find("REJECTED"), std::string::npos) << i;
  }
  EXPECT_NE(logged_by({rejected}).find("REJECTED"), std::string::npos);
  EXPECT_EQ(rig.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
}

TEST_F(Sealing, a_request_that_changes_nothing_has_one_entry_without_diffs) {
  for (const char* sql : {"INSERT INTO t VALUES(1,1)", "DELETE FROM t WHERE id=7", "SELECT 1"}) {
    const std::string bytes = logged_by({sql});
    const auto decoded = wire::decode_page_entry(bytes);
    ASSERT_TRUE(decoded) << sql;
    EXPECT_TRUE(decoded->header.begins && decoded->header.commits);
    EXPECT_TRUE(decoded->changes.empty()) << sql;
  }
}

TEST_F(Sealing, a_small_change_has_a_small_entry) {
  rig.run({insert_rows(100, "oldvalue")});
  EXPECT_LT(logged_by({"UPDATE t SET v=2 WHERE id=1"}).size(), 200U);
}

TEST_F(Sealing, dropping_a_table_logs_a_few_bytes_for_each_erased_page) {
  rig.run({insert_rows(1000, "oldvalue")});
  EXPECT_LT(logged_by({"DROP TABLE t"}).size(), 1000 * 40U);
  EXPECT_EQ(file_of(rig).find("oldvalue"), std::string::npos);
}

// A page that is allocated and freed in one transaction ends as zeros, so its diff is empty.
TEST_F(Sealing, pages_that_return_after_a_vacuum_do_not_depend_on_checkpoints) {
  Rig eager({}, 2);
  Rig lazy({}, 3);
  const auto follow = [&](const std::vector<Text>& texts, const Options& options) {
    rig.run(texts, options);
    const auto entries = std::span(rig.log).subspan(lazy.database->status().applied.value);
    ASSERT_TRUE(lazy.apply(entries));
    ASSERT_TRUE(eager.apply(entries));
    ASSERT_TRUE(eager.database->checkpoint(Checkpoint::restart_wal));
  };
  follow({insert_rows(400, "oldvalue")}, {});
  ASSERT_TRUE(lazy.database->checkpoint(Checkpoint::restart_wal));
  follow({"DELETE FROM t WHERE id>1", "VACUUM"}, {});
  EXPECT_EQ(eager.database->status().pages, 2U);
  follow({insert_rows(350, "newvalue"), "DELETE FROM t WHERE id>1"}, {.transaction = true});
  EXPECT_GT(eager.database->status().pages, 350U);
  const std::string file = file_of(eager);
  EXPECT_TRUE(file_of(lazy) == file);
  EXPECT_TRUE(file_of(rig) == file);
  EXPECT_EQ(lazy.database->counted_hash(), lazy.database->status().hash);
}

TEST_F(Sealing, a_request_may_shrink_and_regrow_the_database) {
  rig.run({insert_rows(100, "oldvalue")});
  rig.run({"DELETE FROM t WHERE id>1", "VACUUM", insert_rows(50, "newvalue")});
  Rig follower({}, 2);
  ASSERT_TRUE(follower.apply(rig.log));
  EXPECT_TRUE(file_of(follower) == file_of(rig));
  EXPECT_EQ(file_of(follower).find("oldvalue"), std::string::npos);
  EXPECT_EQ(follower.query({"SELECT count(*) AS c FROM t"}), "c [] 51");
}

TEST_F(Sealing, a_large_transaction_is_a_run_of_bounded_entries) {
  rig.log.clear();
  rig.run({insert_rows(1000, "newvalue")});
  ASSERT_GT(rig.log.size(), 5U);
  for (const raft::Entry& each : rig.log) {
    const auto header = wire::decode_page_entry(each.payload.view()).value().header;
    EXPECT_EQ(header.begins, &each == &rig.log.front());
    EXPECT_EQ(header.commits, &each == &rig.log.back());
    EXPECT_LT(each.payload.size(), rig.options.entry_bytes + 2 * wire::kPageSize);
  }
  EXPECT_GT(rig.database->status().temp_bytes_most, 3'000'000U);
  EXPECT_EQ(rig.database->status().temp_bytes, 0U);
}

// ANALYZE itself leaves the schema cookie alone once sqlite_stat1 exists.
TEST_F(Sealing, analyze_makes_the_readers_of_a_follower_plan_anew) {
  rig.run({"CREATE TABLE p(a,b)", "CREATE INDEX pa ON p(a)", "CREATE INDEX pb ON p(b)",
           ("INSERT INTO p WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 500) "
            "SELECT i,0 FROM n"),
           "ANALYZE"});
  Rig follower({}, 2);
  const auto plan = [&] {
    EXPECT_TRUE(follower.apply(std::exchange(rig.log, {})));
    follower.query({"SELECT count(*) FROM p"});  // EXPLAIN does not check the cookie.
    return follower.query({"EXPLAIN QUERY PLAN SELECT * FROM p WHERE a=0 AND b=0"});
  };
  EXPECT_NE(plan().find("INDEX pa"), std::string::npos);
  rig.run({"UPDATE p SET a=b, b=a", "ANALYZE"});
  EXPECT_NE(plan().find("INDEX pb"), std::string::npos);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
