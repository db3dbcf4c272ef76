// Locking transactions do what plain SQLite does in log order, also when they are repeated, and a
// stall of one does not make the others share the writer.
#include "base/bugs.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Locking : public StreamScenario {
 protected:
  static constexpr const char* kInsert = "INSERT INTO t(v) VALUES('new') RETURNING k";
  static constexpr const char* kStamp = "UPDATE t SET v=strftime('%Y%j%H%M%f') WHERE k=1";
  static constexpr const char* kReadStamp = "SELECT v FROM t WHERE k=1";

  void TearDown() override {
    switch_bug_on(Bug::none);
    StreamScenario::TearDown();
  }
  void replace_leader() {
    isolate(leader_);
    leader_ = new_leader(leader_).value();
  }
  // Three workers queue behind a transaction that stalls. Each inserts, works for `work` and
  // commits. Returns what they were told.
  std::string run_workers_after_a_stall(const std::string& begin, Duration work) {
    EXPECT_EQ(run_all(open(), {"BEGIN", kSmall}), "ok | ok");
    std::vector<std::pair<node::StreamId, Pending>> workers;
    for (int i = 0; i < 3; ++i) {
      const auto id = open();
      workers.emplace_back(id, start(id, {begin, kInsert}));
      world->run_for(milliseconds(10));
    }
    std::string told;
    for (const auto& [id, pending] : workers) {
      told += wait(pending);
      world->run_for(work);
      told += " | " + run(id, "COMMIT") + "; ";
    }
    return told;
  }
  static constexpr const char* kInTurn = "ok | 3 | ok; ok | 4 | ok; ok | 5 | ok; ";
};

TEST_F(Locking, a_stalled_deposit_fails_instead_of_committing_below_a_later_one) {
  begin_streams();
  ASSERT_EQ(run(open(), "CREATE TABLE ledger(id INTEGER PRIMARY KEY AUTOINCREMENT, balance)"),
            "ok");
  const auto deposit = [](const std::string& amount) {
    return "INSERT INTO ledger(balance) VALUES(" + amount +
           " + coalesce((SELECT balance FROM ledger ORDER BY id DESC LIMIT 1), 0))";
  };
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN IMMEDIATE", deposit("10")}), "ok | ok");
  ASSERT_EQ(run(open(), deposit("5")), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "timed_out");
  EXPECT_EQ(run_all(id, {deposit("10"), "SELECT * FROM ledger"}), "ok | 1,5,2,15");
}

TEST_F(Locking, a_repeat_that_finds_no_disk_space_is_not_reported_as_a_conflict) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "INSERT INTO big VALUES(1, zeroblob(4000000))"}), "ok | ok");
  for (std::size_t i = 0; i < world->size(); ++i) world->machine(i).disk().set_capacity(12U << 20U);
  ASSERT_TRUE(until([&] { return status_of(leader_).suspended == 1; }, seconds(10)));
  EXPECT_EQ(run(id, "COMMIT"), "aborted");
  EXPECT_TRUE(status_of(leader_).conflicts.empty());
  EXPECT_EQ(run(open(), "SELECT count(*) FROM big"), "0");
}

TEST_F(Locking, a_stalled_insert_continues_if_its_key_is_still_the_next) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "ok");
}

TEST_F(Locking, the_keys_of_a_trigger_are_in_commit_order) {
  begin_streams();
  ASSERT_EQ(
      run(open(), "CREATE TRIGGER h AFTER UPDATE ON t BEGIN INSERT INTO big(b) VALUES(new.v); END"),
      "ok");
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "UPDATE t SET v='last' WHERE k=1"}), "ok | ok");
  ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v='first' WHERE k=1")), "ok");
  EXPECT_EQ(run_all(id, {"COMMIT", "SELECT * FROM big"}), "ok | 1,first,2,last");
}

TEST_F(Locking, an_exclusive_transaction_reserves_no_key_in_concurrent_mode) {
  begin_streams();
  set_concurrent();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN EXCLUSIVE", kInsert}), "ok | 3");
  EXPECT_EQ(run(open(), kInsert), "3");
  EXPECT_EQ(run(id, "COMMIT"), "timed_out");
}

TEST_F(Locking, a_time_does_not_go_back_in_the_first_repeat_or_the_second) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kStamp}), "ok | ok");
  ASSERT_EQ(outcome(send(leader_, kStamp)), "ok");
  const std::string other = run(open(), kReadStamp);
  ASSERT_EQ(run(id, "SELECT 1"), "1");
  world->run_for(seconds(6));
  ASSERT_EQ(status_of(leader_).suspended, 1U);
  ASSERT_EQ(run(id, "COMMIT"), "ok");
  EXPECT_GT(run(open(), kReadStamp), other);
}

TEST_F(Locking, a_time_does_not_go_back_if_the_owner_has_missed_the_loss_of_the_writer) {
  begin_streams();
  owner_ = follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kStamp}), "ok | ok");
  isolate(owner_.value());
  ASSERT_EQ(outcome(send(leader_, kStamp)), "ok");
  const WallTime passed = world->machine(leader_).clock().wall();
  world->network().heal(true);
  replace_leader();
  ASSERT_EQ(run(id, "COMMIT"), "ok");
  const std::string as_stamp =
      "strftime('%Y%j%H%M%f', " + std::to_string(passed.unix_ms) + " / 1000.0, 'unixepoch')";
  EXPECT_EQ(run(open(), "SELECT v >= " + as_stamp + " FROM t WHERE k=1"), "1");
}

TEST_F(Locking, a_time_that_the_client_saw_stays_valid_until_data_is_committed) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kStamp}), "ok | ok");
  const std::string seen = run(id, kReadStamp);
  ASSERT_EQ(outcome(send(leader_, "DELETE FROM t WHERE k=9")), "ok");
  ASSERT_EQ(run_all(open(), {"BEGIN IMMEDIATE", "COMMIT"}), "ok | ok");
  EXPECT_EQ(run(id, kReadStamp), seen);
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "timed_out");
}

TEST_F(Locking, a_read_before_the_first_write_keeps_its_time) {
  begin_streams();
  const auto id = open();
  ASSERT_TRUE(run_all(id, {"BEGIN", "SELECT strftime('%f')", kInsert}).ends_with(" | 3"));
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(run(id, "COMMIT"), "ok");
}

TEST_F(Locking, keys_and_times_survive_a_failover_that_redoes_the_commit_before) {
  begin_streams();
  owner_ = follower();
  const auto first = open();
  const auto second = open();
  ASSERT_EQ(run_all(first, {"BEGIN", "INSERT INTO t(v) VALUES('to be redone')"}), "ok | ok");
  // The followers get the replies to their steps, but not the entry of the first commit.
  const auto deliver = std::make_shared<SimNetwork::Deliver>();
  *deliver = world->network().on_deliver(
      [deliver, old = leader_](std::size_t from, std::size_t to, auto frame, std::uint64_t number) {
        if (from != old || !frame.contains("to be redone")) (*deliver)(from, to, frame, number);
      });
  const Pending commit = start(first, {"COMMIT"});
  world->run_for(milliseconds(10));
  const std::string seen = run_all(second, {"BEGIN", kInsert, kStamp, kReadStamp});
  ASSERT_FALSE(commit->has_value());
  replace_leader();
  EXPECT_EQ(wait(commit), "ok");
  EXPECT_EQ(run(second, "COMMIT"), "ok");
  EXPECT_EQ(seen, "ok | 4 | ok | " + run(open(), kReadStamp));
}

// One transaction waits for the writer while a transfer of leadership refuses the holder's commit.
class RefusedCommit : public Locking {
 protected:
  void expect_keys_in_order(const std::string& begin, bool waiter_has_written) {
    const std::size_t target = follower();
    owner_ = leader_;
    const auto holder = open();
    const auto waiter = open();
    ASSERT_EQ(run(waiter, "BEGIN"), "ok");
    if (waiter_has_written) {
      ASSERT_EQ(run(waiter, kSmall), "ok");
    }
    ASSERT_EQ(run_all(holder, {begin, kInsert}), "ok | 3");
    const Pending waiting = start(waiter, {kInsert});
    world->network().set_cut(leader_, target, true);
    world->machine(leader_).as_step([&](node::Node& node) {
      node.transfer_leadership(NodeId{world->machine(target).name()}, [](auto) {});
    });
    const Pending commit = start(holder, {"COMMIT"});
    world->run_for(milliseconds(40));
    EXPECT_FALSE(commit->has_value());
    world->network().set_cut(leader_, target, false);
    EXPECT_EQ(wait(commit), "ok");
    EXPECT_EQ(wait(waiting), "4");
    EXPECT_EQ(run(waiter, "COMMIT"), "ok");
  }
};

TEST_F(RefusedCommit, is_not_passed_by_a_locking_transaction) {
  begin_streams();
  expect_keys_in_order("BEGIN", /*waiter_has_written=*/false);
}

TEST_F(RefusedCommit, is_not_passed_by_a_new_concurrent_transaction) {
  begin_streams();
  set_concurrent();
  expect_keys_in_order("BEGIN EXCLUSIVE", /*waiter_has_written=*/false);
}

TEST_F(RefusedCommit, is_not_passed_by_a_suspended_concurrent_transaction) {
  begin_streams();
  set_concurrent();
  expect_keys_in_order("BEGIN EXCLUSIVE", /*waiter_has_written=*/true);
}

TEST_F(Locking, a_transaction_that_gave_way_does_not_pass_an_exclusive_one_in_a_transfer) {
  begin_streams();
  set_concurrent();
  const std::size_t target = follower();
  owner_ = leader_;
  const auto concurrent = open();
  const auto exclusive = open();
  ASSERT_EQ(run_all(concurrent, {"BEGIN", kSmall}), "ok | ok");
  ASSERT_EQ(outcome(send(leader_, "DELETE FROM t WHERE k=1")), "ok");
  ASSERT_EQ(run_all(exclusive, {"BEGIN EXCLUSIVE", kInsert}), "ok | 3");
  const Pending waiting = start(concurrent, {kInsert, "COMMIT"});
  world->machine(leader_).as_step([&](node::Node& node) {
    node.transfer_leadership(NodeId{world->machine(target).name()}, [](auto) {});
  });
  ASSERT_TRUE(until([&] { return world->leader() == target; }));
  world->run_for(milliseconds(200));
  EXPECT_EQ(run(exclusive, "COMMIT"), "ok");
  EXPECT_EQ(wait(waiting), "4 | ok");
}

TEST_F(Locking, exclusive_workers_take_turns_after_a_stall_however_long_they_work) {
  begin_streams();
  EXPECT_EQ(run_workers_after_a_stall("BEGIN EXCLUSIVE", seconds(4)), kInTurn);
}

TEST_F(Locking, other_healthy_workers_take_turns_after_a_stall) {
  begin_streams();
  EXPECT_EQ(run_workers_after_a_stall("BEGIN IMMEDIATE", milliseconds(600)), kInTurn);
}

TEST_F(Locking, workers_get_the_same_key_with_the_bug_waiters_share_the_lock) {
  begin_streams();
  switch_bug_on(bug_named("waiters_share_the_lock"));
  EXPECT_EQ(run_workers_after_a_stall("BEGIN EXCLUSIVE", milliseconds(200)),
            "ok | 3 | ok; ok | 3 | timed_out; ok | 3 | timed_out; ");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
