// What a stream keeps between statements and hides from others, its limits, and idempotency keys.
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Stream = StreamScenario;

TEST_F(Stream, temp_tables_last_for_their_stream_while_others_change_the_database) {
  begin_streams();
  const auto id = open();
  const auto other = open();
  ASSERT_EQ(run(id, "CREATE TEMP TABLE mine AS SELECT v FROM t"), "ok");
  EXPECT_EQ(run(other, "SELECT * FROM mine"), "sql: no such table: mine");
  EXPECT_EQ(run(other, "DELETE FROM mine"), "sql: no such table: mine");
  EXPECT_EQ(outcome(send(leader_, "DELETE FROM mine")), "SQL error: no such table: mine");
  // These change pages, the size of the file and the schema, but not always the change counter.
  for (int round = 1; round <= 3; ++round) {
    ASSERT_EQ(outcome(send(leader_, kLarge)), "ok");
    ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v=v||'x'")), "ok");
    EXPECT_EQ(run(id, "SELECT count(*) FROM big"), std::to_string(2002 * round - 2));
    EXPECT_EQ(run(id, "INSERT INTO big(b) SELECT v FROM mine"), "ok");
  }
  ASSERT_EQ(outcome(send(leader_, "ALTER TABLE t ADD w DEFAULT 7")), "ok");
  EXPECT_EQ(run(id, "SELECT * FROM t WHERE k=1"), "1,axxx,7");
  EXPECT_EQ(run_all(id, {"BEGIN", "DELETE FROM mine", kLarge, "ROLLBACK", "SELECT * FROM mine"}),
            "ok | ok | ok | ok | a,b");
  EXPECT_EQ(run(id, "PRAGMA integrity_check"), "ok");
  expect_rows_everywhere(6006);
}

TEST_F(Stream, one_that_drops_its_temp_tables_reads_without_the_writer_again) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"CREATE TEMP TABLE mine(x)", "DROP TABLE mine"}), "ok | ok");
  ASSERT_EQ(run(open(), "BEGIN IMMEDIATE"), "ok");
  EXPECT_EQ(run(id, "SELECT v FROM t"), "a,b");
  EXPECT_TRUE(streams().status().writer);
}

TEST_F(Stream, pragmas_last_for_their_stream_on_readers_and_on_the_writer) {
  begin_streams();
  const auto id = open();
  const auto other = open();
  const std::string like = "SELECT count(*) FROM t WHERE v LIKE 'A'";
  ASSERT_EQ(run(id, "CREATE TABLE c(p REFERENCES t)"), "ok");
  ASSERT_EQ(run_all(id, {"PRAGMA case_sensitive_like=1", "PRAGMA foreign_keys=ON"}), "ok | ok");
  EXPECT_EQ(run_all(id, {like, "BEGIN", like, "DELETE FROM t WHERE v LIKE 'A'", like, "COMMIT"}),
            "0 | ok | 0 | ok | 0 | ok");
  EXPECT_EQ(run_all(other, {like, "BEGIN", like, "DELETE FROM c", like, "COMMIT"}),
            "1 | ok | 1 | ok | 1 | ok");
  EXPECT_EQ(run(id, "INSERT INTO c VALUES(9)"), "sql: FOREIGN KEY constraint failed");
  EXPECT_EQ(run(other, "INSERT INTO c VALUES(9)"), "ok");
  EXPECT_EQ(run_all(id, {"BEGIN", "PRAGMA foreign_keys=OFF", "COMMIT", "PRAGMA foreign_keys"}),
            "ok | ok | ok | 1");
  EXPECT_EQ(run_all(id, {"PRAGMA query_only=1", "DELETE FROM t", "PRAGMA journal_mode"}),
            "ok | sql: attempt to write a readonly database | wal");
  EXPECT_EQ(values(), "a,b");
}

TEST_F(Stream, a_pragma_outlasts_the_attached_database_that_it_named) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(
      run_all(id, {"ATTACH ':memory:' AS aux", "PRAGMA aux.recursive_triggers=ON", "DETACH aux"}),
      "ok | ok | ok");
  EXPECT_EQ(run_all(id, {"INSERT INTO t VALUES(3,'c')", "PRAGMA recursive_triggers"}), "ok | 1");
}

TEST_F(Stream, total_changes_counts_for_each_stream_on_readers_and_on_the_writer) {
  begin_streams();
  const auto id = open();
  const auto other = open();
  const std::string total = "SELECT total_changes()";
  EXPECT_EQ(run_all(id, {total, "UPDATE t SET v='x'", total}), "0 | ok | 2");
  EXPECT_EQ(run_all(other, {"DELETE FROM t WHERE k=1", total}, "key"), "ok | 1");
  ASSERT_EQ(run_all(id, {"BEGIN", total}), "ok | 2");
  ASSERT_EQ(outcome(send(leader_, "INSERT INTO t VALUES(7,'g')")), "ok");
  // As in SQLite, a rollback does not lower it.
  EXPECT_EQ(run_all(id, {"UPDATE t SET v='y'", total, "ROLLBACK", total}), "ok | 4 | ok | 4");
}

TEST_F(Stream, finished_transactions_do_not_count_towards_the_limit_of_pending_writes) {
  Swarm swarm = with_small_entries();
  swarm.node.pending_bytes_max = 4'000;
  begin_streams({}, swarm);
  const auto id = open();
  for (int i = 0; i < 200; ++i)
    ASSERT_EQ(run_all(id, {"BEGIN IMMEDIATE", i % 2 == 0 ? "COMMIT" : "ROLLBACK"}), "ok | ok") << i;
  EXPECT_EQ(outcome(send(leader_, "DELETE FROM big")), "ok");
}

TEST_F(Stream, change_counters_belong_to_the_stream) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run(id, "INSERT INTO t VALUES(40,'x'),(41,'y'),(42,'z')"), "ok");
  ASSERT_EQ(run(open(), "INSERT INTO t VALUES(50,'x')"), "ok");
  EXPECT_EQ(run(id, "SELECT last_insert_rowid(), changes()"), "42,3");
  const Reply plain = send(leader_, "DELETE FROM big");
  ASSERT_EQ(outcome(plain), "ok");
  const auto& counters = plain->value()->result.statements.at(0).outcome;
  EXPECT_EQ(std::get<sql::Counters>(counters).last_insert_id, 2);
}

TEST_F(Stream, maintenance_and_full_text_statements_work) {
  begin_streams();
  const auto id = open();
  EXPECT_EQ(run_all(id, {"CREATE VIRTUAL TABLE f USING fts5(x)", "BEGIN",
                         "INSERT INTO f VALUES('red fox')", "SELECT x FROM f('fox')", "ANALYZE",
                         "COMMIT", "VACUUM", "PRAGMA user_version=3", "PRAGMA user_version",
                         "SELECT x FROM f('red')", "-- nothing"}),
            "ok | ok | ok | red fox | ok | ok | ok | ok | 3 | red fox | ok");
  EXPECT_EQ(run(id, "SELECT 1; DELETE FROM t").substr(0, 45),
            "sql: the SQL text has more than one statement");
  EXPECT_EQ(values(), "a,b");
}

TEST_F(Stream, the_longest_idle_stream_gives_way_unless_it_is_in_a_transaction) {
  begin_streams({.streams_max = 3, .connections_max = 1});
  const auto busy = open();
  const auto idle = open();
  const auto newer = open();
  ASSERT_EQ(run(busy, "BEGIN"), "ok");
  ASSERT_EQ(run(idle, "SELECT 1"), "1");
  ASSERT_EQ(run(newer, "CREATE TEMP TABLE x(y)"), "ok");
  const auto newest = open();
  EXPECT_TRUE(streams().is_open(busy));
  EXPECT_FALSE(streams().is_open(idle));
  ASSERT_EQ(run(newest, "CREATE TEMP TABLE x(y)"), "ok");
  world->run_for(seconds(1));
  EXPECT_FALSE(streams().is_open(newer));
  EXPECT_EQ(run(newest, "SELECT count(*) FROM x"), "0");
  world->run_for(std::chrono::minutes(11));
  EXPECT_EQ(streams().status().open, 0u);
}

TEST_F(Stream, a_commit_with_a_key_happens_once_and_is_found_by_the_next_leader) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kSmall}), "ok | ok");
  const LogIndex before = core(leader_).last_index();
  EXPECT_EQ(run_all(id, {"COMMIT"}, "key"), "ok");
  EXPECT_EQ(core(leader_).last_index(), before.next());
  const std::size_t next = follower();
  hand_over_to(next);
  leader_ = next;
  EXPECT_EQ(find_key("key", "COMMIT"), "stored: ok");
  EXPECT_EQ(find_key("key", "END"), "request key_taken");
  EXPECT_EQ(find_key("other", "COMMIT"), "not found");
  const auto again = open();
  ASSERT_EQ(run_all(again, {"BEGIN", kSmall}), "ok | ok");
  EXPECT_EQ(run_all(again, {"COMMIT"}, "key"), "stored: ok");
  EXPECT_EQ(streams().status().open, 0u);
  expect_rows_everywhere(1);
}

TEST_F(Stream, all_writes_of_a_request_with_a_key_share_its_fate) {
  begin_streams();
  const std::vector<std::string> request = {kSmall, "BEGIN", kSmall, "COMMIT",
                                            "SELECT count(*) FROM big"};
  const Pending first = start(open(), request, "key");
  const Pending second = start(open(), request, "key");
  EXPECT_EQ(wait(first), "ok | ok | ok | ok | 2");
  EXPECT_EQ(wait(second), "stored: ok | ok | ok | ok | 2");
  EXPECT_EQ(run_all(open(), {kSmall, "BEGIN", kSmall}, "open").substr(0, 46),
            "request sql: a request with an Idempotency-Key");
  EXPECT_EQ(find_key("open", kSmall), "not found");
  expect_rows_everywhere(2);
}

TEST_F(Stream, the_leader_applies_stream_foreign_keys_for_a_follower_that_lags) {
  begin_streams();
  ASSERT_EQ(outcome(send(leader_, "CREATE TABLE child(k REFERENCES t)")), "ok");
  owner_ = (leader_ + 1) % 3;
  isolate(*owner_);
  const auto response = world->ask(leader_, {.method = "POST",
                                             .target = "/settings",
                                             .headers = {},
                                             .body = R"({"stream_foreign_keys":true})"});
  ASSERT_EQ(response.value().status, 200U);
  const auto id = open();
  world->network().heal(true);
  const std::string orphan = "INSERT INTO child VALUES(99)";
  const std::string refusal = "sql: FOREIGN KEY constraint failed";
  EXPECT_EQ(run(id, orphan), refusal);
  EXPECT_EQ(run_all(id, {"BEGIN", orphan, "COMMIT"}), "ok | " + refusal + " | ok");
  EXPECT_EQ(run(id, "PRAGMA foreign_keys"), "1");
  EXPECT_EQ(run_all(open(), {"PRAGMA foreign_keys = OFF", orphan}), "ok | ok");
  EXPECT_EQ(outcome(send(leader_, orphan)), "ok");
  const BugOn bug(bug_named("stream_foreign_keys_from_owner"));
  EXPECT_EQ(run(id, orphan), "ok");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
