// The executor repeats a transaction's record, and goes on only if every outcome is the same.
#include <gtest/gtest.h>

#include "sql/stream/stream_statement.h"
#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

using Writer = StreamProgress::Writer;
constexpr char kTable[] = "CREATE TABLE t(id INTEGER PRIMARY KEY, name UNIQUE, n)";

TEST(Repeat, a_record_with_errors_and_savepoints_commits_what_its_client_saw) {
  StreamRig rig({kTable, "INSERT INTO t VALUES(1,'old',0)"}, true);
  TransactionRecord record;
  rig.extend(record, {"BEGIN IMMEDIATE", "INSERT INTO t(name) VALUES('a')", "SAVEPOINT s"});
  EXPECT_EQ(show(rig.extend(record, {"INSERT INTO t(name) VALUES('undone')",
                                     "INSERT INTO t(name) VALUES('old')"})),
            "{}; !UNIQUE constraint failed: t.name");
  rig.extend(record, {"ROLLBACK TO s", "INSERT OR FAIL INTO t(name) VALUES('kept'),('old')"});
  rig.extend(record, {"RELEASE s", "SELECT nothing FROM t"});
  rig.write({"INSERT INTO t VALUES(50,'other',0)"});
  const StreamProgress done = rig.commit(record);
  EXPECT_EQ(done.writer, Writer::sealing);
  EXPECT_EQ(done.state.counters.last_insert_id, 3);
  EXPECT_EQ(rig.rows("SELECT id,name FROM t ORDER BY id"),
            "1,'old' / 2,'a' / 3,'kept' / 50,'other'");
  EXPECT_EQ(rig.changes(), "I t 1; I t 50; I t 2; I t 3; ");
}

TEST(Repeat, every_kind_of_different_outcome_is_a_conflict) {
  struct Case {
    const char* seen;
    const char* meanwhile;
  };
  for (const Case& each : std::initializer_list<Case>{
           {"SELECT n FROM t WHERE id=1", "UPDATE t SET n=1"},
           {"SELECT n FROM t WHERE id=1", "UPDATE t SET n=0.0"},
           {"SELECT 1 FROM t WHERE name='new'", "INSERT INTO t(name) VALUES('new')"},
           {"SELECT * FROM t WHERE 0", "ALTER TABLE t RENAME n TO m"},
           {"UPDATE t SET n=n+1 RETURNING n", "UPDATE t SET n=5"},
           {"UPDATE t SET n=7 WHERE n=0", "UPDATE t SET n=5"},
           {"INSERT INTO t(name) VALUES('a')", "INSERT INTO t VALUES(2,'b',0)"},
           {"INSERT INTO t VALUES(5,'a',0)", "INSERT INTO t VALUES(6,'a',0)"},
           {"INSERT OR ROLLBACK INTO t VALUES(5,'a',0)", "INSERT INTO t VALUES(6,'a',0)"},
           {"INSERT INTO t VALUES(5,'old',0)", "DELETE FROM t"},
           {"SELECT * FROM later", "CREATE TABLE later(x)"},
           {"DELETE FROM t WHERE 0", "DROP TABLE t"}}) {
    SCOPED_TRACE(std::string(each.seen) + " after " + each.meanwhile);
    StreamRig rig({kTable, "CREATE TABLE log(x)", "INSERT INTO t VALUES(1,'old',0)"});
    TransactionRecord record{.begins = true};
    rig.extend(record, {"INSERT INTO log VALUES(1)", each.seen});
    rig.extend(record, {"INSERT INTO log VALUES(2)"});
    rig.write({each.meanwhile});
    const StreamProgress done = rig.commit(record);
    EXPECT_EQ(done.conflict, 1U);
    EXPECT_EQ(done.writer, Writer::released);
    EXPECT_TRUE(done.executed.empty());
    EXPECT_EQ(rig.write({"SELECT count(*) AS c FROM log"}), "c [] 0");
  }
}

// Below cluster version 4, a leader must compute the digests of release 0.6.0.
TEST(Repeat, a_failed_insert_that_keeps_another_rowid_is_a_conflict_from_cluster_version_4) {
  for (const bool has_failure_digests : {false, true}) {
    StreamRig rig({kTable, "INSERT INTO t VALUES(1,'old',0)"});
    rig.has_failure_digests = has_failure_digests;
    TransactionRecord record{.begins = true};
    const StreamProgress failed =
        rig.extend(record, {"INSERT OR FAIL INTO t(name) VALUES('kept'),('old')"});
    ASSERT_EQ(failed.state.counters.last_insert_id, 2);
    record.statements.at(0).keys.clear();
    rig.write({"INSERT INTO t VALUES(50,'other',0)"});
    EXPECT_EQ(rig.commit(record).conflict.has_value(), has_failure_digests);
  }
}

TEST(Repeat, raising_the_cluster_version_after_a_failed_statement_is_no_conflict) {
  StreamRig rig({kTable, "INSERT INTO t VALUES(1,'old',0)"});
  rig.has_failure_digests = false;
  TransactionRecord record{.begins = true};
  rig.extend(record, {"INSERT INTO t VALUES(2,'new',0)", "INSERT INTO t VALUES(1,'taken',0)"});
  rig.has_failure_digests = true;
  EXPECT_FALSE(rig.commit(record).conflict.has_value());
  EXPECT_EQ(rig.write({"SELECT count(*) AS c FROM t"}), "c [] 2");
}

TEST(Repeat, a_change_that_the_client_could_not_see_is_no_conflict) {
  StreamRig rig({kTable, "INSERT INTO t VALUES(1,'old',0)"});
  TransactionRecord record{.begins = true};
  rig.extend(record, {"UPDATE t SET n=n+1"});
  rig.write({"UPDATE t SET n=n+10"});
  EXPECT_EQ(rig.commit(record).writer, Writer::sealing);
  EXPECT_EQ(rig.rows("SELECT n FROM t"), "11");
}

TEST(Repeat, a_statement_keeps_its_time_its_random_numbers_and_the_streams_counters) {
  StreamRig rig({kTable});
  TransactionRecord record{
      .start = {.counters = {.last_insert_id = 70, .rows_affected = 8}, .total_changes = 900},
      .begins = true};
  const StreamProgress first = rig.extend(
      record, {"SELECT last_insert_rowid() AS a, changes() AS b, total_changes() AS c",
               "INSERT INTO t(name,n) VALUES(datetime(),random())", "SELECT name,n FROM t"});
  EXPECT_TRUE(show(first).starts_with("a,b,c [,,] 70,8,900;")) << show(first);
  EXPECT_EQ(rig.commit(record).state.total_changes, 901);
  EXPECT_TRUE(show(first).ends_with("] " + rig.rows("SELECT name,n FROM t")));
}

TEST(Repeat, a_read_from_a_snapshot_is_compared_by_its_rows) {
  StreamRig rig({kTable, "INSERT INTO t VALUES(1,'old',0)"});
  TransactionRecord record{.begins = true};
  const StreamProgress read = rig.extend(record, {"SELECT n FROM t"});
  record.statements[0].is_read = true;
  record.statements[0].digest = digest_of(read.executed[0].outcome.result);
  EXPECT_EQ(rig.commit(record).conflict, std::nullopt);
  rig.write({"UPDATE t SET n=1"});
  EXPECT_EQ(rig.commit(record).conflict, 0U);
}

TEST(Repeat, triggers_and_full_text_indexes_follow_the_recorded_rowids) {
  StreamRig rig(
      {"CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, name)", "CREATE TABLE log(what)",
       "CREATE VIRTUAL TABLE f USING fts5(name, content=t, content_rowid=id)",
       "CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO f(rowid,name) "
       "VALUES(new.id,new.name); "
       "INSERT INTO log VALUES(new.id); END"},
      true);
  TransactionRecord one{.begins = true};
  TransactionRecord two{.begins = true};
  const StreamProgress first =
      rig.extend(one, {"INSERT INTO t(name) VALUES('apple')", "SELECT rowid FROM f('apple')"});
  EXPECT_EQ(first.repeatable, Repeatable::freely);
  rig.reserved = first.executed[0].keys;
  rig.reserved = rig.extend(two, {"INSERT INTO t(name) VALUES('pear')"}).executed[0].keys;
  EXPECT_EQ(rig.write({"INSERT INTO t(name) VALUES('plum')"}), "(3,1)");
  EXPECT_EQ(rig.rows("SELECT rowid FROM f('apple OR pear OR plum')"), "3");
  EXPECT_EQ(rig.commit(two).writer, Writer::sealing);
  EXPECT_EQ(rig.commit(one).writer, Writer::sealing);
  EXPECT_EQ(rig.rows("SELECT rowid,name FROM f('apple OR pear OR plum')"),
            "1,'apple' / 2,'pear' / 3,'plum'");
  EXPECT_EQ(rig.changes(), "I t 3; I log 3; I t 2; I log 2; I t 1; I log 1; ");
  EXPECT_FALSE(rig.write({"INSERT INTO f(f,rank) VALUES('integrity-check',1)"}).contains('!'));
  EXPECT_EQ(rig.rows("PRAGMA integrity_check"), "'ok'");
}

TEST(Repeat, a_deferred_foreign_key_is_checked_against_the_present_rows) {
  StreamRig rig({kTable, "CREATE TABLE c(t REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
                 "INSERT INTO t VALUES(1,'old',0)"});
  TransactionRecord record{.begins = true};
  rig.extend(record, {"INSERT INTO c VALUES(1)"});
  rig.write({"DELETE FROM t"});
  EXPECT_EQ(show(rig.extend(record, {"COMMIT"})), "?!FOREIGN KEY constraint failed");
  EXPECT_EQ(rig.write({"INSERT INTO t VALUES(9,'other',0)"}), "(9,1)");
  rig.extend(record, {"INSERT INTO t VALUES(1,'again',0)"});
  EXPECT_EQ(rig.commit(record).writer, Writer::sealing);
  EXPECT_EQ(rig.rows("SELECT name FROM c JOIN t ON id=c.t"), "'again'");
}

TEST(Repeat, a_conflict_undoes_the_commits_and_temp_tables_of_a_request_with_a_key) {
  StreamRig rig({kTable});
  TransactionRecord record;
  StreamWork work = rig.job(record, {"CREATE TEMP TABLE e(x)", "INSERT INTO t VALUES(1,'a',0)",
                                     "SELECT count(*) FROM t"});
  work.keeps_writer = true;
  work.expects_transaction = false;
  const StreamProgress held = rig.run(work);
  ASSERT_EQ(held.executed.size(), 3U);
  for (std::size_t i = 0; i < 3; ++i)
    record.statements.push_back(
        {work.statements[i].command, work.statements[i].stamp, held.executed[i].digest});
  rig.executor->abandon_stream();
  rig.write({"INSERT INTO t VALUES(2,'b',0)"});
  const StreamProgress done = rig.run(rig.job(record, {}));
  EXPECT_EQ(done.conflict, 2U);
  EXPECT_FALSE(done.state.has_connection);
  EXPECT_EQ(rig.write({"SELECT id FROM t"}), "id [integer] 2");
}

TEST(StreamJob, it_ends_at_an_error_a_large_result_or_an_unexpected_state) {
  StreamRig rig({kTable});
  const auto count_run = [&rig](const char* second) {
    const StreamProgress progress =
        rig.run(rig.job({}, {"BEGIN", second, "INSERT INTO t DEFAULT VALUES"}));
    rig.executor->abandon_stream();
    return progress.executed.size();
  };
  EXPECT_EQ(count_run("SELECT 1"), 3U);
  for (const char* second : {"SELECT nothing", "SELECT zeroblob(40000)", "COMMIT", "ROLLBACK"})
    EXPECT_EQ(count_run(second), 2U) << second;
  EXPECT_EQ(rig.run(rig.job({}, {"INSERT INTO t DEFAULT VALUES", "INSERT INTO t DEFAULT VALUES"}))
                .executed.size(),
            1U);
  EXPECT_EQ(rig.rows("SELECT count(*) FROM t"), "1");
}

TEST(StreamJob, a_statement_that_rolls_back_releases_the_writer) {
  StreamRig rig({kTable}, true);
  const StreamProgress done =
      rig.run(rig.job({.begins = true},
                      {"INSERT INTO t VALUES(1,'a',0)", "INSERT OR ROLLBACK INTO t VALUES(2,'a',0)",
                       "INSERT INTO t VALUES(3,'b',0)"}));
  EXPECT_EQ(done.writer, Writer::released);
  EXPECT_FALSE(done.in_transaction);
  rig.write({"INSERT INTO t VALUES(4,'c',0)"});
  EXPECT_EQ(rig.changes(), "I t 4; ");
}

StreamWork keyed(StreamWork work, const std::string& fence) {
  work.key_command = command({}, {.key = "key"});
  work.key_digest = 5;
  work.fence_command = command({}, {.key = fence});
  return work;
}

TEST(StreamFence, a_fenced_stream_cannot_commit_and_another_can_once) {
  StreamRig rig({kTable});
  TransactionRecord record{.begins = true};
  rig.extend(record, {"INSERT INTO t(name) VALUES('a')"});
  for (int i = 0; i < 2; ++i) {
    StreamWork lookup = keyed(rig.job({}, {}), "old");
    lookup.stores_fence = true;
    const StreamProgress absent = rig.run(lookup);
    EXPECT_FALSE(absent.known || absent.is_fenced);
    EXPECT_EQ(rig.rows("SELECT count(*) FROM sqlite_lockstep_keys"), "1");
  }
  const auto commit_as = [&](const std::string& fence) {
    StreamWork work = keyed(rig.job(record, {"COMMIT"}), fence);
    work.remember = whole_error("stored");
    return rig.run(work);
  };
  const StreamProgress fenced = commit_as("old");
  EXPECT_TRUE(fenced.is_fenced);
  EXPECT_EQ(fenced.writer, Writer::sealing);  // An entry confirms the fence.
  EXPECT_EQ(rig.rows("SELECT count(*) FROM t"), "0");
  EXPECT_EQ(commit_as("new").executed.size(), 1U);
  EXPECT_EQ(commit_as("old").known.value().error, "stored");
  EXPECT_EQ(rig.rows("SELECT count(*) FROM t"), "1");
}

TEST(StreamFence, a_key_is_not_stored_for_a_transaction_that_is_undone) {
  StreamRig rig({kTable});
  StreamWork work =
      keyed(rig.job({.begins = true}, {"INSERT INTO t(name) VALUES('a')", "ROLLBACK"}), "own");
  work.remember = whole_error("stored");
  ASSERT_EQ(rig.run(work).writer, Writer::released);
  rig.write({"INSERT INTO t(name) VALUES('b')"});
  EXPECT_FALSE(rig.run(keyed(rig.job({}, {}), "own")).known);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
