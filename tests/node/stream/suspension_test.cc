// Transactions that give up the writer between requests: when they are idle, and in concurrent
// mode.
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Suspension : public StreamScenario {
 protected:
  static constexpr const char* kInsert = "INSERT INTO t(v) VALUES('new') RETURNING k";
  static constexpr Duration kAtOnce = milliseconds(200);

  void begin_concurrent() {
    begin_streams();
    set_concurrent();
  }
};

TEST_F(Suspension, a_conflict_at_the_first_write_advises_the_begin_that_prevents_it) {
  const auto conflict = [this] {
    const auto id = open();
    EXPECT_TRUE(run_all(id, {"BEGIN", "SELECT count(*) FROM t"}).starts_with("ok | "));
    EXPECT_EQ(outcome(send(leader_, "INSERT INTO t(v) VALUES('other')")), "ok");
    const Pending text = std::make_shared<Pending::element_type>();
    with_streams([&](node::Streams& all) {
      all.begin_request(id, {.client = nullptr, .may_write = true});
      all.execute(id, command_of(kInsert), [text](const node::StatementReply& reply) {
        *text = reply ? "no error" : reply.error().text;
      });
    });
    return wait(text);
  };
  begin_streams();
  const std::string by_default = conflict();
  EXPECT_TRUE(by_default.ends_with("BEGIN IMMEDIATE")) << by_default;
  set_concurrent();
  const std::string concurrently = conflict();
  EXPECT_TRUE(concurrently.contains("first write") && concurrently.ends_with("BEGIN EXCLUSIVE"))
      << concurrently;
}

TEST_F(Suspension, an_idle_transaction_continues_unless_what_it_saw_has_changed) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "INSERT INTO t VALUES(3,'new')"}), "ok | ok");
  const Pending other = start(open(), {"INSERT INTO t VALUES(4,'new') RETURNING k"});
  world->run_for(milliseconds(4900));
  EXPECT_FALSE(other->has_value());
  EXPECT_EQ(wait(other), "4");
  EXPECT_EQ(run(id, "SELECT count(*) FROM t"), "4");
  ASSERT_EQ(outcome(send(leader_, "DELETE FROM t WHERE k=1")), "ok");
  EXPECT_EQ(run_all(id, {"SELECT 1", "SELECT 2", "ROLLBACK", "SELECT k FROM t"}),
            "timed_out | timed_out | ok | 2,4");
}

TEST_F(Suspension, an_idle_transaction_that_has_only_taken_the_lock_is_rolled_back) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run(id, "BEGIN IMMEDIATE"), "ok");
  EXPECT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "timed_out");
}

TEST_F(Suspension, a_new_transaction_can_begin_only_after_the_timeout_was_reported) {
  begin_streams({.total_timeout = seconds(1)});
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->run_for(seconds(2));
  EXPECT_EQ(run_all(id, {"BEGIN", "BEGIN", kInsert}), "timed_out | timed_out | timed_out");
  EXPECT_EQ(run_all(id, {"BEGIN", kInsert, "COMMIT"}), "ok | 3 | ok");
}

TEST_F(Suspension, a_suspended_transaction_is_rolled_back_a_minute_later) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->run_for(seconds(64));
  EXPECT_EQ(status_of(leader_).suspended, 1u);
  world->run_for(seconds(2));
  EXPECT_EQ(status_of(leader_).suspended, 0u);
  EXPECT_EQ(run_all(id, {"COMMIT", kInsert}), "timed_out | 3");
}

TEST_F(Suspension, a_frozen_application_delays_writes_by_about_one_idle_timeout) {
  begin_streams();
  owner_ = follower();
  for (int i = 0; i < 5; ++i) start(open(), {"BEGIN IMMEDIATE", kInsert});
  world->run_for(milliseconds(100));
  const auto last = open();
  const Pending read = start(last, {"BEGIN IMMEDIATE", "SELECT count(*) FROM big"});
  world->run_for(milliseconds(100));
  // A single write would pass the queue, so this one is a transaction.
  const TimePoint began = world->now();
  EXPECT_EQ(wait(start(open(), {"BEGIN IMMEDIATE", kSmall, "COMMIT"})).substr(0, 2), "ok");
  EXPECT_LT(world->now() - began, milliseconds(5850));
  EXPECT_EQ(wait(read), "ok | 0");
  EXPECT_EQ(run(last, "COMMIT"), "timed_out");
}

TEST_F(Suspension, a_step_that_is_sent_again_is_no_sign_of_life) {
  begin_streams();
  owner_ = follower();
  for (int i = 0; i < 2; ++i) start(open(), {"BEGIN IMMEDIATE", kInsert});
  // The second transaction gets the writer after 5 s, and its reply is lost.
  world->run_for(milliseconds(4980));
  world->network().set_cut(leader_, *owner_, true);
  world->run_for(milliseconds(120));
  world->network().set_cut(leader_, *owner_, false);
  world->run_for(seconds(1));
  EXPECT_EQ(outcome(send(leader_, kSmall), seconds(1)), "ok");
}

TEST_F(Suspension, concurrent_inserts_get_different_rowids_and_all_commit) {
  begin_concurrent();
  const auto first = open();
  const auto second = open();
  ASSERT_EQ(run_all(first, {"BEGIN IMMEDIATE", kInsert}), "ok | 3");
  ASSERT_EQ(run_all(second, {"BEGIN", kInsert}), "ok | 4");
  EXPECT_EQ(outcome(send(leader_, "INSERT INTO t(v) VALUES('plain')"), kAtOnce), "ok");
  EXPECT_EQ(values(), "a,b,plain");
  EXPECT_EQ(run_all(second, {kInsert, "COMMIT"}), "6 | ok");
  EXPECT_EQ(run_all(first, {"SELECT last_insert_rowid()", "COMMIT"}), "3 | ok");
  EXPECT_EQ(run(open(), "SELECT k FROM t"), "1,2,3,4,5,6");
}

TEST_F(Suspension, a_rowid_that_was_taken_meanwhile_is_a_conflict) {
  begin_concurrent();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  ASSERT_EQ(outcome(send(leader_, "INSERT INTO t VALUES(3,'taken')"), kAtOnce), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "conflict");
  EXPECT_EQ(values(), "a,b,taken");
}

TEST_F(Suspension, a_rollback_frees_its_rowids) {
  begin_concurrent();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  ASSERT_EQ(outcome(send(leader_, kSmall), kAtOnce), "ok");
  EXPECT_EQ(run_all(id, {"ROLLBACK", kInsert}), "ok | 3");
}

TEST_F(Suspension, exclusive_costly_and_schema_changing_transactions_keep_the_writer) {
  begin_concurrent();
  const auto id = open();
  const std::vector<std::vector<std::string>> transactions = {
      {"BEGIN EXCLUSIVE", kInsert},
      {"BEGIN", "CREATE TABLE u(x)"},
      {"BEGIN IMMEDIATE",
       "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 9000) "
       "SELECT count(*) FROM c"}};
  for (const auto& statements : transactions) {
    ASSERT_TRUE(run_all(id, statements).starts_with("ok"));
    const Reply plain = send(leader_, kSmall);
    world->run_for(seconds(1));
    EXPECT_FALSE(plain->has_value()) << statements.back();
    EXPECT_EQ(run(id, "COMMIT"), "ok");
    EXPECT_EQ(outcome(plain), "ok");
  }
}

TEST_F(Suspension, a_statement_that_keeps_conflicting_keeps_the_writer_for_a_while) {
  begin_concurrent();
  const std::string update = "UPDATE t SET v=v||'x' WHERE k=1 RETURNING length(v)";
  for (int round = 0; round < 3; ++round) {
    const auto id = open();
    ASSERT_TRUE(run_all(id, {"BEGIN", update}).starts_with("ok"));
    ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v=v||'y'"), kAtOnce), "ok");
    EXPECT_EQ(run(id, "COMMIT"), "conflict");
  }
  const auto conflicts = status_of(leader_).conflicts;
  ASSERT_EQ(conflicts.size(), 1u);
  EXPECT_EQ(conflicts.front().sql, update);
  EXPECT_EQ(conflicts.front().count, 3u);
  EXPECT_TRUE(conflicts.front().keeps_writer);
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", update}), "ok | 5");
  const Reply plain = send(leader_, "UPDATE t SET v=v||'y'");
  world->run_for(seconds(1));
  EXPECT_EQ(run(id, "COMMIT"), "ok");
  EXPECT_EQ(outcome(plain), "ok");
  world->run_for(seconds(10));
  EXPECT_FALSE(status_of(leader_).conflicts.front().keeps_writer);
}

TEST_F(Suspension, suspended_transactions_keep_their_rowids_through_a_failover) {
  begin_concurrent();
  owner_ = follower();
  const auto first = open();
  const auto second = open();
  ASSERT_EQ(run_all(first, {"BEGIN", kInsert}), "ok | 3");
  ASSERT_EQ(run_all(second, {"BEGIN", kInsert}), "ok | 4");
  isolate(leader_);
  EXPECT_EQ(run(open(), kInsert), "5");
  EXPECT_EQ(run(second, "COMMIT"), "ok");
  EXPECT_EQ(run(first, "COMMIT"), "ok");
  EXPECT_EQ(run(open(), "SELECT k FROM t"), "1,2,3,4,5");
}

TEST_F(Suspension, a_transaction_that_missed_the_takeover_cannot_take_its_rowid_back) {
  begin_concurrent();
  const std::size_t old = leader_;
  const auto late = open();
  ASSERT_EQ(run_all(late, {"BEGIN", kInsert}), "ok | 3");
  isolate(old);
  leader_ = new_leader(old).value();
  const auto healthy = open();
  ASSERT_EQ(run_all(healthy, {"BEGIN", kInsert}), "ok | 3");
  world->network().heal(false);
  owner_ = old;
  EXPECT_EQ(run(late, "COMMIT"), "conflict");
  owner_ = leader_;
  EXPECT_EQ(run(healthy, "COMMIT"), "ok");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
