// Transactions of a follower's streams, while the leader changes and messages are lost.
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Failover : public StreamScenario {
 protected:
  static constexpr const char* kInsert = "INSERT INTO t(v) VALUES('new') RETURNING k";

  void begin_at_follower(const node::StreamOptions& options = {},
                         const Swarm& swarm = with_small_entries()) {
    begin_streams(options, swarm);
    owner_ = (leader_ + 1) % 3;
    other_ = (leader_ + 2) % 3;
    ASSERT_TRUE(converge(*world, seconds(10)));
  }
  void replace_leader() {
    isolate(leader_);
    leader_ = new_leader(leader_).value();
  }
  // Returns when the other follower has the entry that the leader appends next.
  void await_replication() {
    const LogIndex before = core(leader_).last_index();
    ASSERT_TRUE(until([&] { return core(other_).durable_index() > before; }));
  }

  std::size_t other_ = 0;
};

TEST_F(Failover, a_follower_reads_without_the_leaders_writer) {
  begin_at_follower();
  const LogIndex before = core(leader_).last_index();
  EXPECT_EQ(run_all(open(), {"BEGIN", "SELECT v FROM t", "COMMIT"}), "ok | a,b | ok");
  EXPECT_EQ(core(leader_).last_index(), before);
  ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v='c'")), "ok");
  EXPECT_EQ(values(), "c,c");
}

TEST_F(Failover, an_open_transaction_gets_the_writer_back_before_other_writes) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "SELECT count(*) FROM t", kInsert}), "ok | 2 | 3");
  const std::string random = run(id, "UPDATE t SET v=hex(randomblob(8)) WHERE k=3 RETURNING v");
  EXPECT_EQ(run(id, "INSERT OR FAIL INTO t VALUES(7,'kept'),(1,'x')").substr(0, 11), "sql: UNIQUE");
  const Pending waiting = start(open(), {kInsert});
  replace_leader();
  world->run_for(seconds(2));
  EXPECT_FALSE(waiting->has_value());
  EXPECT_EQ(run_all(id, {"SELECT count(*) FROM t", "COMMIT"}), "4 | ok");
  EXPECT_EQ(wait(waiting), "8");
  EXPECT_EQ(values(), "a,b," + random + ",kept,new");
}

TEST_F(Failover, a_strong_read_does_not_wait_for_a_transaction_that_is_being_taken_over) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  replace_leader();
  const auto has_succeeded = std::make_shared<bool>(false);
  world->machine(leader_).as_step([&](node::Node& node) {
    node.read(node::ReadLevel::strong, command_of("SELECT count(*) FROM t"), seconds(10),
              [has_succeeded](const auto& answer) { *has_succeeded = answer.has_value(); });
  });
  EXPECT_TRUE(until([&] { return *has_succeeded; }, seconds(1)));
  EXPECT_EQ(run(id, "COMMIT"), "ok");
}

TEST_F(Failover, a_commit_whose_reply_is_lost_takes_effect_once) {
  begin_at_follower();
  world->network().set_cut(leader_, *owner_, true);
  const Pending commit = start(open(), {"BEGIN IMMEDIATE", kInsert, "COMMIT"});
  await_replication();
  replace_leader();
  EXPECT_EQ(wait(commit), "ok | 3 | ok");
  EXPECT_EQ(values(), "a,b,new");
}

TEST_F(Failover, a_commit_that_is_lost_with_its_leader_is_sent_again) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->network().set_cut(leader_, *owner_, true);
  world->network().set_cut(leader_, other_, true);
  const LogIndex before = core(leader_).last_index();
  const Pending commit = start(id, {"COMMIT"});
  ASSERT_TRUE(until([&] { return core(leader_).last_index() > before; }));
  EXPECT_EQ(wait(commit), "ok");
  EXPECT_EQ(values(), "a,b,new");
}

TEST_F(Failover, lost_requests_and_replies_are_settled_without_an_election) {
  begin_at_follower();
  const Term term = core(leader_).term();
  const auto id = open();
  for (const bool loses_reply : {false, true}) {
    const std::size_t from = loses_reply ? leader_ : *owner_;
    const std::size_t to = loses_reply ? *owner_ : leader_;
    for (const char* sql : {"BEGIN IMMEDIATE", kSmall, "COMMIT", kSmall}) {
      world->network().set_cut(from, to, true);
      const Pending pending = start(id, {sql});
      world->run_for(milliseconds(60));
      world->network().set_cut(from, to, false);
      EXPECT_EQ(wait(pending), "ok") << sql;
    }
  }
  EXPECT_EQ(core(leader_).term(), term);
  expect_rows_everywhere(4);
}

TEST_F(Failover, a_rollback_by_an_error_frees_its_rowids_only_when_the_owner_knows) {
  begin_at_follower();
  set_concurrent();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->network().set_cut(leader_, *owner_, true);
  const Pending failing = start(id, {"INSERT OR ROLLBACK INTO t VALUES(1,'x')"});
  world->run_for(milliseconds(30));
  ASSERT_EQ(outcome(send(leader_, "INSERT INTO t(v) VALUES('other')")), "ok");
  ASSERT_FALSE(failing->has_value());
  world->network().set_cut(leader_, *owner_, false);
  EXPECT_EQ(wait(failing).substr(0, 11), "sql: UNIQUE");
  world->run_for(milliseconds(100));
  EXPECT_EQ(status_of(leader_).suspended, 0U);
  EXPECT_EQ(values(), "a,b,other");
}

TEST_F(Failover, commits_that_wait_for_the_writer_reach_a_follower_in_one_message) {
  begin_streams();
  ASSERT_TRUE(converge(*world, seconds(10)));
  const std::size_t follower = (leader_ + 1) % 3;
  const auto holder = open();
  ASSERT_EQ(run(holder, "BEGIN IMMEDIATE"), "ok");
  // With these keys, the inserts wait for the writer instead of joining a batch.
  const std::vector<Pending> waiting = {start(open(), {kInsert}, "k1"),
                                        start(open(), {kInsert}, "k2")};
  world->run_for(milliseconds(10));
  const LogIndex before = core(follower).last_index();
  const Pending commit = start(holder, {"COMMIT"});
  ASSERT_TRUE(until([&] { return core(follower).last_index() > before; }));
  EXPECT_EQ(core(follower).last_index(), before + 3);
  EXPECT_EQ(wait(commit) + wait(waiting[0]) + wait(waiting[1]), "ok34");
}

TEST_F(Failover, a_large_result_whose_reply_is_lost_has_an_unknown_outcome) {
  begin_at_follower();
  world->network().set_cut(leader_, *owner_, true);
  const Pending insert =
      start(open(), {"INSERT INTO t(v) VALUES('new') RETURNING hex(zeroblob(100000))"});
  await_replication();
  replace_leader();
  EXPECT_EQ(wait(insert), "unknown");
  EXPECT_EQ(values(), "a,b,new");
}

TEST_F(Failover, a_transaction_that_saw_a_lost_commit_is_aborted) {
  begin_streams();
  owner_ = leader_;
  const auto id = open();
  isolate(leader_);
  const Reply lost = send(leader_, "UPDATE t SET v='lost'");
  ASSERT_EQ(run_all(id, {"BEGIN IMMEDIATE", "SELECT v FROM t"}), "ok | lost,lost");
  replace_leader();
  world->network().heal(false);
  EXPECT_EQ(run_all(id, {kInsert, "ROLLBACK", "SELECT v FROM t"}), "aborted | ok | a,b");
}

TEST_F(Failover, a_constraint_error_is_not_reported_for_a_row_that_never_commits) {
  begin_streams();
  owner_ = leader_;
  isolate(leader_);
  const Reply lost = send(leader_, "INSERT INTO t VALUES(3,'lost')");
  const Pending insert = start(open(), {"BEGIN", "INSERT INTO t VALUES(3,'c')", "COMMIT"});
  replace_leader();
  world->network().heal(false);
  EXPECT_EQ(wait(insert), "ok | ok | ok");
  EXPECT_EQ(values(), "a,b,c");
}

TEST_F(Failover, a_transaction_that_cannot_be_recorded_is_aborted) {
  begin_at_follower({.recorded_bytes_max = 10});
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  replace_leader();
  EXPECT_EQ(run_all(id, {kInsert, "COMMIT", "SELECT v FROM t"}), "aborted | aborted | a,b");
}

// The leader gets a step and its retry at once, and rolls back to stop the first of them.
TEST_F(Failover, a_retry_that_meets_its_running_step_never_commits_half_a_transaction) {
  Swarm swarm = with_small_entries();
  swarm.tunables["step_timeout"] = Duration(milliseconds(40)).count();
  begin_at_follower({.recorded_bytes_max = 1'000}, swarm);
  const auto run_with_retry = [&](const std::string& first_write) {
    const auto id = open();
    EXPECT_EQ(run_all(id, {"BEGIN", first_write}), "ok | ok");
    world->pause(leader_, milliseconds(150));
    const std::string reply = run(id, "UPDATE t SET v = v || '+' WHERE k = 2");
    return reply + " | " + run(id, "COMMIT");
  };
  EXPECT_EQ(run_with_retry("UPDATE t SET v = 'short' WHERE k = 1"), "ok | ok");
  EXPECT_EQ(values(), "short,b+");
  EXPECT_EQ(run_with_retry("UPDATE t SET v = 'long' WHERE k = 1 -- " + std::string(1'000, 'x')),
            "aborted | aborted");
  EXPECT_EQ(values(), "short,b+");
}

// The waiting write runs between the stopped step and its retry. A conflict would tell the client
// to use BEGIN IMMEDIATE, which it has done.
TEST_F(Failover, a_retry_that_costs_the_writer_is_no_conflict_at_the_first_write) {
  Swarm swarm = with_small_entries();
  swarm.tunables["step_timeout"] = Duration(milliseconds(40)).count();
  begin_at_follower({}, swarm);
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN IMMEDIATE", "SELECT v FROM t"}), "ok | a,b");
  const Reply waiting = send(leader_, "UPDATE t SET v = 'other' WHERE k = 1");
  world->run_for(milliseconds(20));
  world->pause(leader_, milliseconds(150));
  EXPECT_EQ(run(id, "UPDATE t SET v = v || '+' WHERE k = 2"), "aborted");
  EXPECT_EQ(outcome(waiting), "ok");
  EXPECT_EQ(values(), "other,b");
}

// A step that its owner has given up must not take the writer, because stopping it drops the
// objects.
TEST_F(Failover, a_retry_of_a_waiting_step_keeps_the_temp_objects) {
  Swarm swarm = with_small_entries();
  swarm.tunables["step_timeout"] = Duration(milliseconds(100)).count();
  begin_at_follower({}, swarm);
  const std::size_t follower = owner_.value();
  const auto id = open();
  ASSERT_EQ(run(id, "CREATE TEMP TABLE n AS SELECT 7 AS x"), "ok");
  owner_ = leader_;
  const auto holder = open();
  ASSERT_EQ(run_all(holder, {"BEGIN EXCLUSIVE", kInsert}), "ok | 3");
  owner_ = follower;
  const Pending waiting = start(id, {"BEGIN EXCLUSIVE", "SELECT x FROM n"});
  world->run_for(milliseconds(500));
  ASSERT_EQ(*waiting, std::nullopt);
  owner_ = leader_;
  EXPECT_EQ(run(holder, "COMMIT"), "ok");
  EXPECT_EQ(wait(waiting), "ok | 7");
}

TEST_F(Failover, a_stopping_leader_waits_for_the_commit_of_a_large_transaction) {
  begin_at_follower({.recorded_bytes_max = 10});
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kLarge}), "ok | ok");
  world->stop(leader_, false, std::nullopt);
  world->run_for(seconds(1));
  EXPECT_EQ(run_all(id, {"COMMIT", "SELECT count(*) FROM big"}), "ok | 2000");
}

TEST_F(Failover, temp_objects_work_through_a_follower_and_end_with_the_leader) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run(id, "CREATE TEMP TABLE t(v)"), "ok");
  world->run_for(seconds(90));
  EXPECT_EQ(run(id, "SELECT count(*) FROM t"), "0");
  replace_leader();
  world->run_for(seconds(1));
  EXPECT_EQ(run(id, "SELECT count(*) FROM t"), "no stream");
}

TEST_F(Failover, the_leaders_own_transaction_survives_a_transfer) {
  begin_streams();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  owner_ = leader_;
  hand_over_to(follower());
  EXPECT_EQ(run_all(id, {kInsert, "COMMIT"}, "key"), "4 | ok");
  EXPECT_EQ(values(), "a,b,new,new");
}

TEST_F(Failover, a_cancelled_transaction_is_not_handed_to_the_next_leader) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->machine(leader_).as_step(
      [&](node::Node& node) { EXPECT_TRUE(node.cancel_write(node.writes().at(0).id)); });
  world->run_for(milliseconds(300));
  replace_leader();
  EXPECT_EQ(run_all(id, {"COMMIT", "SELECT v FROM t"}), "aborted | a,b");
}

TEST_F(Failover, the_total_limit_does_not_start_again_with_a_new_leader) {
  begin_at_follower({.total_timeout = seconds(4)});
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  world->run_for(seconds(2));
  replace_leader();
  world->run_for(milliseconds(2500));
  EXPECT_EQ(run(id, "COMMIT"), "timed_out");
}

TEST_F(Failover, an_idle_transaction_with_temp_objects_leaves_nothing_behind) {
  begin_at_follower();
  ASSERT_EQ(run_all(open(), {"CREATE TEMP TABLE x(y)", "BEGIN"}), "ok | ok");
  world->run_for(seconds(6));
  EXPECT_EQ(status_of(*owner_).open, 0u);
  EXPECT_FALSE(status_of(leader_).writer);
}

TEST_F(Failover, a_silent_owner_delays_other_writes_by_less_than_a_second) {
  begin_at_follower();
  const auto first = open();
  ASSERT_EQ(run_all(first, {"BEGIN", kInsert}), "ok | 3");
  const Pending second = start(open(), {"BEGIN IMMEDIATE"});
  world->run_for(milliseconds(50));
  world->pause(*owner_, seconds(3));
  EXPECT_EQ(outcome(send(leader_, kSmall), milliseconds(950)), "ok");
  world->run_for(seconds(3));
  const Pending commit = start(first, {"COMMIT"});
  EXPECT_EQ(wait(second), "ok");
  EXPECT_EQ(wait(commit), "ok");
  EXPECT_EQ(values(), "a,b,new");
}

TEST_F(Failover, the_last_holder_of_the_writer_goes_before_a_suspended_transaction) {
  begin_at_follower();
  const auto suspended = open();
  ASSERT_EQ(run_all(suspended, {"BEGIN", "UPDATE t SET v='c' WHERE k=1"}), "ok | ok");
  world->pause(*owner_, seconds(1));
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  world->run_for(seconds(1));
  const auto holder = open();
  ASSERT_EQ(run_all(holder, {"BEGIN IMMEDIATE", kInsert}), "ok | 3");
  const Pending waiting = start(suspended, {kInsert});
  world->run_for(milliseconds(50));
  replace_leader();
  EXPECT_EQ(run(holder, "COMMIT"), "ok");
  EXPECT_EQ(wait(waiting), "4");
}

TEST_F(Failover, a_key_that_another_node_did_not_find_can_never_commit) {
  begin_at_follower();
  const auto id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", kInsert}), "ok | 3");
  const std::size_t owner = *owner_;
  owner_ = other_;
  EXPECT_EQ(find_key("key", "COMMIT", id), "not found");
  owner_ = owner;
  hand_over_to(other_);
  EXPECT_EQ(run_all(id, {"COMMIT"}, "key"), "request closed");
  EXPECT_EQ(run_all(open(), {"BEGIN", kInsert, "COMMIT"}, "key"), "ok | 3 | ok");
}

TEST_F(Failover, a_long_batch_takes_few_round_trips) {
  begin_at_follower();
  std::vector<std::string> batch(300, kSmall);
  batch.front() = "BEGIN";
  batch.back() = "COMMIT";
  unsigned steps = 0;
  const auto deliver = std::make_shared<SimNetwork::Deliver>();
  *deliver = world->network().on_deliver(
      [&steps, deliver = deliver.get()](std::size_t from, std::size_t to, std::string frame,
                                        auto... rest) {
        const auto decoded = wire::decode_frame(frame);
        if (decoded && std::holds_alternative<wire::Forward>(decoded->body)) ++steps;
        (*deliver)(from, to, std::move(frame), rest...);
      });
  EXPECT_TRUE(run_all(open(), batch).ends_with("ok | ok"));
  world->network().on_deliver(*deliver);
  EXPECT_EQ(steps, 2u);
  expect_rows_everywhere(298);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
