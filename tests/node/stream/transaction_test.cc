// Interactive transactions: isolation, the queue for the writer, time limits and changes of leader.
#include "sql/stream/transaction_control.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Transaction = StreamScenario;

TEST(TransactionControl, recognises_only_the_plain_forms) {
  using enum sql::TransactionControl;
  EXPECT_EQ(sql::transaction_control_of("/* x */ Begin Deferred Transaction; -- y"),
            begin_deferred);
  EXPECT_EQ(sql::transaction_control_of("BEGIN TRANSACTION READONLY"), begin_read_only);
  EXPECT_EQ(sql::transaction_control_of(";end;;"), commit);
  EXPECT_EQ(sql::transaction_control_of("rollback"), rollback);
  EXPECT_EQ(sql::write_lock_of("begin Immediate transaction;"), sql::WriteLock::immediate);
  EXPECT_EQ(sql::write_lock_of("BEGIN EXCLUSIVE"), sql::WriteLock::exclusive);
  EXPECT_EQ(sql::write_lock_of("BEGIN"), sql::WriteLock::none);
  for (const char* other : {"BEGIN IMMEDIATE", "ROLLBACK TO a", "COMMIT; SELECT 1", "BEGIN x", ""})
    EXPECT_EQ(sql::transaction_control_of(other), none) << other;
}

TEST_F(Transaction, sees_its_own_writes_which_others_see_only_after_commit) {
  begin_streams();
  const auto id = open();
  const LogIndex before = core(leader_).last_index();
  EXPECT_EQ(run(id, "BEGIN"), "ok");
  EXPECT_EQ(run(id, "INSERT INTO t(v) VALUES('c') RETURNING k"), "3");
  EXPECT_EQ(run(id, "UPDATE t SET v='A' WHERE k=1"), "ok");
  EXPECT_EQ(run(id, "SELECT v FROM t"), "A,b,c");
  EXPECT_FALSE(streams().is_autocommit(id));
  EXPECT_EQ(values(), "a,b");
  EXPECT_EQ(run(id, "COMMIT"), "ok");
  EXPECT_TRUE(streams().is_autocommit(id));
  EXPECT_EQ(values(), "A,b,c");
  EXPECT_EQ(core(leader_).last_index(), before.next());
}

TEST_F(Transaction, a_rollback_writes_no_entry_even_after_pages_have_spilled) {
  begin_streams();
  const auto id = open();
  const LogIndex before = core(leader_).last_index();
  EXPECT_EQ(run_all(id, {"BEGIN", kLarge, kLarge, kLarge, kLarge, kLarge, "DROP TABLE t"}),
            "ok | ok | ok | ok | ok | ok | ok");
  EXPECT_EQ(run(id, "ROLLBACK"), "ok");
  EXPECT_EQ(core(leader_).last_index(), before);
  EXPECT_EQ(run(id, kSmall), "ok");
  EXPECT_EQ(values(), "a,b");
  expect_rows_everywhere(1);
}

TEST_F(Transaction, a_large_one_is_committed_as_a_run_of_entries) {
  begin_streams();
  const LogIndex before = core(leader_).last_index();
  EXPECT_EQ(run_all(open(), {"BEGIN", kLarge, kSmall, "COMMIT"}), "ok | ok | ok | ok");
  EXPECT_GT(core(leader_).last_index(), before + 50);
  expect_rows_everywhere(2001);
}

TEST_F(Transaction, savepoints_and_failed_statements_behave_as_in_sqlite) {
  begin_streams();
  const auto id = open();
  EXPECT_EQ(run_all(id, {"SAVEPOINT a", "DELETE FROM t WHERE k=1", "SAVEPOINT b", "DELETE FROM t",
                         "ROLLBACK TO b", "INSERT INTO t VALUES(2,'x')", "BEGIN", "RELEASE a"}),
            "ok | ok | ok | ok | ok | sql: UNIQUE constraint failed: t.k | "
            "sql: cannot start a transaction within a transaction | ok");
  EXPECT_EQ(values(), "b");
  EXPECT_EQ(run_all(id, {"BEGIN", "INSERT INTO t VALUES(7,'x')",
                         "INSERT OR ROLLBACK INTO t VALUES(2,'x')", "COMMIT"}),
            "ok | ok | sql: UNIQUE constraint failed: t.k | "
            "sql: cannot commit - no transaction is active");
  EXPECT_EQ(values(), "b");
}

TEST_F(Transaction, a_commit_that_violates_a_deferred_key_leaves_it_open) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"PRAGMA foreign_keys=ON",
                         "CREATE TABLE c(p REFERENCES t DEFERRABLE INITIALLY DEFERRED)"}),
            "ok | ok");
  EXPECT_EQ(run_all(id, {"BEGIN", "INSERT INTO c VALUES(9)", "COMMIT"}),
            "ok | ok | sql: FOREIGN KEY constraint failed");
  EXPECT_EQ(run_all(id, {"INSERT INTO t VALUES(9,'z')", "COMMIT"}), "ok | ok");
  EXPECT_EQ(values(), "a,b,z");
}

TEST_F(Transaction, a_reader_keeps_its_snapshot_and_blocks_no_writer) {
  begin_streams();
  const auto id = open();
  EXPECT_EQ(run_all(id, {"BEGIN", "SELECT v FROM t WHERE k=1"}), "ok | a");
  EXPECT_EQ(outcome(send(leader_, "UPDATE t SET v='new'")), "ok");
  EXPECT_EQ(outcome(send(leader_, "DROP TABLE big")), "ok");
  world->machine(leader_).as_step([](node::Node& node) { node.snapshot(0, [](auto) {}); });
  world->run_for(seconds(10));
  EXPECT_EQ(run_all(id, {"SELECT v FROM t", "SELECT count(*) FROM big", "COMMIT"}), "a,b | 0 | ok");
  EXPECT_EQ(run_all(id, {"BEGIN", "SELECT v FROM t", "ROLLBACK"}), "ok | new,new | ok");
  EXPECT_EQ(streams().status().read_transactions, 0u);
}

TEST_F(Transaction, its_first_write_fails_only_if_what_it_read_has_changed) {
  begin_streams();
  const auto lucky = open();
  const auto loser = open();
  ASSERT_EQ(run_all(lucky, {"BEGIN", "SELECT v FROM t WHERE k=1"}), "ok | a");
  ASSERT_NE(run(lucky, "SELECT random(), unixepoch('subsec')||''"), "no reply");
  ASSERT_EQ(run_all(loser, {"BEGIN", "SELECT v FROM t WHERE k=2"}), "ok | b");
  ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v='B' WHERE k=2")), "ok");
  EXPECT_EQ(run_all(lucky, {"UPDATE t SET v='A' WHERE k=1", "COMMIT"}), "ok | ok");
  EXPECT_EQ(run_all(loser, {"UPDATE t SET v='x' WHERE k=2", "DELETE FROM t", "COMMIT"}),
            "conflict | conflict | conflict");
  EXPECT_TRUE(streams().is_autocommit(loser));
  EXPECT_EQ(values(), "A,B");
  EXPECT_EQ(streams().status().ended.conflicts, 1u);
}

TEST_F(Transaction, reading_a_pragma_conflicts_only_if_the_database_has_changed_its_value) {
  begin_streams();
  const auto id = open();
  for (const std::string name :
       {"query_only", "cache_size", "main.cache_spill;", "data_version", "max_page_count",
        "wal_autocheckpoint", "table_list", "user_version"}) {
    ASSERT_TRUE(run_all(id, {"BEGIN", "PRAGMA " + name}).starts_with("ok | "));
    ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
    EXPECT_EQ(run_all(id, {"DELETE FROM t", "ROLLBACK"}), "ok | ok") << name;
  }
  ASSERT_EQ(run_all(id, {"BEGIN", "PRAGMA user_version"}), "ok | 0");
  ASSERT_EQ(run(open(), "PRAGMA user_version=7"), "ok");
  EXPECT_EQ(run_all(id, {"DELETE FROM t", "ROLLBACK"}), "conflict | ok");
}

TEST_F(Transaction, one_that_read_too_much_can_write_only_if_nothing_has_changed) {
  begin_streams({.recorded_bytes_max = 7});
  const auto id = open();
  EXPECT_EQ(run_all(id, {"BEGIN", "SELECT 1", "DELETE FROM t WHERE k=1", "COMMIT"}),
            "ok | 1 | ok | ok");
  ASSERT_EQ(run_all(id, {"BEGIN", "SELECT 1"}), "ok | 1");
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run_all(id, {"DELETE FROM t", "ROLLBACK"}), "conflict | ok");
  EXPECT_EQ(values(), "b");
}

TEST_F(Transaction, reads_count_towards_the_limit_for_all_records_of_a_node) {
  begin_streams();
  const std::string read = "SELECT 1 -- " + std::string(1'000'000, 'x');
  std::vector<node::StreamId> ids;
  // The first 67 of these fit into 64 MiB.
  for (int i = 0; i < 68; ++i)
    ASSERT_EQ(run_all(ids.emplace_back(open()), {"BEGIN", read}), "ok | 1");
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run_all(ids[67], {"DELETE FROM t", "ROLLBACK"}), "conflict | ok");
  EXPECT_EQ(run_all(ids[66], {"DELETE FROM t", "ROLLBACK"}), "ok | ok");
}

TEST_F(Transaction, a_read_only_one_refuses_every_form_of_write) {
  begin_streams();
  const auto id = open();
  const std::string refused = "sql: attempt to write in a read-only transaction";
  ASSERT_EQ(run(id, "BEGIN TRANSACTION READONLY"), "ok");
  EXPECT_EQ(run(id, "WITH x AS (SELECT 1) DELETE FROM t"), refused);
  EXPECT_EQ(run(id, "DELETE FROM t"), refused);
  EXPECT_EQ(run(id, "BEGIN IMMEDIATE"), refused);
  EXPECT_EQ(run(id, "BEGIN EXCLUSIVE TRANSACTION"), refused);
  EXPECT_FALSE(streams().status().writer);
  EXPECT_EQ(run_all(id, {"COMMIT", "WITH x AS (SELECT 1) DELETE FROM t WHERE k=1"}), "ok | ok");
  EXPECT_EQ(values(), "b");
}

TEST_F(Transaction, savepoints_of_a_read_only_one_do_not_take_the_writer) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN TRANSACTION READONLY", "SELECT v FROM t"}), "ok | a,b");
  ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v='new'")), "ok");
  EXPECT_EQ(run_all(id, {"SAVEPOINT a", "SAVEPOINT b", "SELECT v FROM t"}), "ok | ok | a,b");
  EXPECT_FALSE(streams().status().writer);
  EXPECT_EQ(run_all(id, {"COMMIT", "BEGIN READONLY", "RELEASE a"}),
            "ok | ok | sql: no such savepoint: a");
}

TEST_F(Transaction, savepoints_of_a_read_only_one_have_the_results_of_sqlite) {
  begin_streams();
  const std::vector<std::string> statements = {"SAVEPOINT a",
                                               "savepoint \"B\"\"\";",
                                               "SAVEPOINT [A]",
                                               "SAVEPOINT c -- last",
                                               "ROLLBACK TRANSACTION TO SAVEPOINT 'a'",
                                               "RELEASE c",
                                               "RELEASE SAVEPOINT `a`",
                                               "ROLLBACK TO [b\"]",
                                               "ROLLBACK TO [b\"]",
                                               "RELEASE a",
                                               "RELEASE 'B\"'",
                                               "ROLLBACK TO a",
                                               "SAVEPOINT 1",
                                               "SAVEPOINT d e",
                                               "RELEASE",
                                               "SAVEPOINT 'f",
                                               "SAVEPOINT g; SELECT 1",
                                               "SAVEPOINT h",
                                               "RELEASE H",
                                               "COMMIT"};
  const auto id = open();
  ASSERT_EQ(run(id, "BEGIN IMMEDIATE"), "ok");
  const std::string on_writer = run_all(id, statements);
  ASSERT_EQ(run(id, "BEGIN READONLY"), "ok");
  EXPECT_EQ(run_all(id, statements), on_writer);
}

TEST_F(Transaction, a_write_without_permission_leaves_the_snapshot_as_it_is) {
  begin_streams();
  may_write_ = false;
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "SELECT v FROM t"}), "ok | a,b");
  EXPECT_TRUE(run(id, "DELETE FROM t").starts_with("sql: not authorized"));
  ASSERT_EQ(outcome(send(leader_, "DELETE FROM t")), "ok");
  EXPECT_EQ(run_all(id, {"SELECT v FROM t", "COMMIT"}), "a,b | ok");
}

TEST_F(Transaction, writers_wait_in_order_and_reads_of_every_level_do_not) {
  begin_streams();
  const auto holder = open();
  ASSERT_EQ(run_all(holder, {"BEGIN IMMEDIATE", "DELETE FROM t WHERE k=2"}), "ok | ok");
  const Reply first = send(leader_, "UPDATE t SET v=v||'1'");
  const Pending second = start(open(), {"UPDATE t SET v=v||'2'"});
  const Reply third = send(leader_, "UPDATE t SET v=v||'3'");
  for (const auto level : {check::Level::linearizable, check::Level::strong})
    EXPECT_EQ(read(leader_, 1, level), "nil");
  EXPECT_FALSE(first->has_value() || second->has_value() || third->has_value());
  const node::StreamsStatus status = streams().status();
  EXPECT_EQ(status.writer.value().user, "ada");
  EXPECT_EQ(status.writer->sql, "DELETE FROM t WHERE k=2");
  EXPECT_EQ(status.waiting_for_writer, 1u);
  EXPECT_EQ(run(holder, "COMMIT"), "ok");
  EXPECT_EQ(outcome(third), "ok");
  EXPECT_EQ(values(), "a123");
}

TEST_F(Transaction, an_idle_writer_that_cannot_be_recorded_is_rolled_back_and_refuses_statements) {
  begin_streams({.recorded_bytes_max = 10});
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "DELETE FROM t"}), "ok | ok");
  const Reply waiting = send(leader_, kSmall);
  world->run_for(milliseconds(4900));
  EXPECT_FALSE(waiting->has_value());
  EXPECT_EQ(outcome(waiting, seconds(1)), "ok");
  EXPECT_EQ(run_all(id, {"DELETE FROM t", "SELECT 1", "ROLLBACK", "SELECT v FROM t"}),
            "timed_out | timed_out | ok | a,b");
}

TEST_F(Transaction, the_total_limit_ends_a_running_statement) {
  begin_streams({.total_timeout = milliseconds(300)});
  const auto id = open();
  EXPECT_EQ(run_all(id, {"BEGIN", "DELETE FROM t", kEndless, "COMMIT", kSmall}),
            "ok | timed_out | timed_out | timed_out | ok");
  EXPECT_EQ(values(), "a,b");
  expect_rows_everywhere(1);
}

TEST_F(Transaction, an_operator_or_a_disconnect_rolls_it_back) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "DELETE FROM t"}), "ok | ok");
  world->machine(leader_).as_step(
      [&](node::Node& node) { EXPECT_TRUE(node.cancel_write(node.writes().at(0).id)); });
  EXPECT_EQ(run(id, "COMMIT"), "aborted");
  const auto client = std::make_shared<sql::Demand>();
  const Pending endless = start(id, {"BEGIN", "DELETE FROM t", kEndless, "COMMIT"}, "", client);
  world->run_for(milliseconds(100));
  client->end();
  EXPECT_EQ(wait(endless), "ok | closed | closed | closed");
  EXPECT_EQ(streams().status().open, 0u);
  EXPECT_EQ(values(), "a,b");
}

TEST_F(Transaction, it_has_no_effect_if_its_node_finds_no_leader) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kSmall}), "ok | ok");
  const Pending waiting = start(open(), {kSmall});
  isolate(leader_);
  EXPECT_EQ(wait(waiting), "aborted");
  EXPECT_EQ(run(id, "COMMIT"), "aborted");
  world->network().heal(false);
  expect_rows_everywhere(0);
}

TEST_F(Transaction, a_commit_of_a_leader_that_is_cut_off_has_an_unknown_outcome) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kSmall}), "ok | ok");
  isolate(leader_);
  EXPECT_EQ(run_all(id, {"COMMIT", kSmall}), "unknown | closed");
}

TEST_F(Transaction, snapshots_are_limited_and_end_when_idle) {
  begin_streams({.snapshots_max = 1});
  const auto first = open();
  const auto second = open();
  ASSERT_EQ(run_all(first, {"BEGIN", "SELECT 1"}), "ok | 1");
  EXPECT_EQ(run_all(second, {"BEGIN", "SELECT 2"}), "ok | busy");
  world->run_for(seconds(61));
  EXPECT_EQ(run(second, "SELECT 2"), "2");
  EXPECT_EQ(run(first, "SELECT 1"), "timed_out");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
