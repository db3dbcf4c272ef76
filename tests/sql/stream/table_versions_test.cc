// The executor skips a transaction's read only if it knows that its tables are unchanged.
#include <gtest/gtest.h>
#include <sqlite3_shim.h>

#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The read has a digest that no result has, so it conflicts if it is repeated.
bool is_repeated(const std::string& read, const std::vector<Text>& meanwhile,
                 bool changes_leader = false) {
  StreamRig rig({"CREATE TABLE parent(id INTEGER PRIMARY KEY AUTOINCREMENT)",
                 "CREATE TABLE t(a REFERENCES parent ON DELETE CASCADE, b)",
                 "CREATE INDEX by_b ON t(b)", "CREATE VIEW v AS SELECT * FROM t",
                 "CREATE TABLE other(x)", "CREATE TABLE relay(x)", "CREATE TABLE plain(x)",
                 "CREATE TRIGGER passes AFTER INSERT ON relay BEGIN UPDATE t SET a=NULL; END",
                 "CREATE VIRTUAL TABLE words USING fts5(body)", "INSERT INTO parent VALUES(1)",
                 "INSERT INTO t VALUES(1,2)"});
  rig.reads_valid_at = rig.rig.database->status().applied;
  rig.write(meanwhile);
  if (changes_leader) {
    rig.executor.reset();
    rig.executor = rig.rig.database->new_executor(Term{1});
  }
  rig.write({"INSERT INTO other VALUES(1)"});
  TransactionRecord record{.begins = true};
  record.statements.push_back(
      {.command = rig.job({}, {read}).statements.front().command, .digest = 1, .is_read = true});
  return rig.commit(record).conflict.has_value();
}

TEST(TableVersions, a_read_is_skipped_after_writes_to_other_tables) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  for (const char* const read : {"SELECT * FROM t", "SELECT a FROM v WHERE b=2 LIMIT 1",
                                 "WITH c AS (SELECT count(*) FROM t) SELECT * FROM c, plain"})
    EXPECT_FALSE(is_repeated(read, {"BEGIN", "DELETE FROM other", "INSERT INTO words VALUES('a')",
                                    "INSERT INTO parent DEFAULT VALUES", "COMMIT"}))
        << read;
}

TEST(TableVersions, a_read_is_repeated_after_every_kind_of_change) {
  struct Case {
    const char* read;
    const char* meanwhile;
  };
  for (const Case& each : std::initializer_list<Case>{
           {"SELECT * FROM v", "UPDATE t SET b=3"},
           {"SELECT b FROM t WHERE b>0", "UPDATE t SET b=3"},
           {"SELECT a FROM t WHERE b=2", "INSERT INTO relay VALUES(1)"},
           {"SELECT count(*) FROM t", "DELETE FROM parent"},
           {"SELECT * FROM plain", "DELETE FROM plain"},
           {"SELECT (SELECT count(*) FROM plain) FROM t", "INSERT INTO plain VALUES(1)"},
           {"SELECT * FROM t", "ALTER TABLE t ADD c"},
           {"SELECT * FROM missing", "SELECT 1"},
           {"SELECT * FROM sqlite_sequence", "INSERT INTO parent DEFAULT VALUES"},
           {"SELECT * FROM words", "INSERT INTO words VALUES('a')"},
           {"SELECT * FROM words_content", "INSERT INTO words VALUES('a')"},
           {"PRAGMA page_count", "INSERT INTO other VALUES(zeroblob(9000))"}})
    EXPECT_TRUE(is_repeated(each.read, {each.meanwhile})) << each.read << "; " << each.meanwhile;
}

TEST(TableVersions, a_new_executor_repeats_the_reads_from_before_its_time) {
  EXPECT_TRUE(is_repeated("SELECT * FROM t", {"UPDATE t SET b=3"}, true));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
