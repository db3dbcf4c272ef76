// Scenarios in which a write is interrupted while the leader executes it: by a change of leader, by
// its client, by an operator or by the time limit.
#include "tests/sim/support/write_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class ExecutorScenario : public WriteDrama {
 protected:
  std::vector<node::RequestStatus> writes() { return world->machine(leader_).node().writes(); }
  bool cancel(std::uint64_t id) {
    bool found = false;
    world->machine(leader_).as_step([&](node::Node& node) { found = node.cancel_write(id); });
    return found;
  }
  // Elects another leader while the old one is paused, and has it execute `sql`. The old leader
  // resumes cut off from the others, and still believes that it leads.
  void depose_unnoticed(const std::string& sql) {
    world->machine(leader_).pause();
    isolate(leader_);
    const auto next = new_leader(leader_);
    ASSERT_TRUE(next);
    ASSERT_EQ(outcome(send(*next, sql)), "ok");
  }
};

TEST_F(ExecutorScenario, a_leader_deposed_in_a_statement_refuses_the_write_and_can_lead_again) {
  begin_with_table();
  const Reply endless = begin_endless();
  const Reply waiting = send(leader_, kSmall);
  isolate(leader_);
  EXPECT_EQ(outcome(endless), "failed: not leader");
  EXPECT_EQ(outcome(waiting), "failed: not leader");
  world->network().heal(false);
  expect_rows_everywhere(0);
  hand_over_to(leader_);
  EXPECT_EQ(outcome(send(leader_, kSmall)), "ok");
  expect_rows_everywhere(1);
}

TEST_F(ExecutorScenario, a_leader_that_loses_power_in_a_forwarded_write_sends_no_response) {
  begin_with_table();
  const auto response = std::make_shared<std::optional<std::string>>();
  world->clients().send(
      follower(),
      {.method = "POST",
       .target = "/db/execute",
       .headers = {},
       .body = std::string("[\"") + kEndless + "\"]"},
      seconds(10), [response](const Exchange& exchange) { *response = exchange.response.body; });
  world->run_for(milliseconds(200));
  ASSERT_EQ(writes().size(), 1U);
  world->crash(leader_, {.power = true}, seconds(10));
  world->run_for(milliseconds(50));
  EXPECT_EQ(*response, std::nullopt);
}

TEST_F(ExecutorScenario, a_deposed_idle_leader_reveals_no_sql_error) {
  begin_with_table();
  const std::string insert = "INSERT INTO big VALUES(1, 'first')";
  ASSERT_EQ(outcome(send(leader_, insert)), "ok");
  ASSERT_EQ(outcome(send(leader_, insert)), "SQL error: UNIQUE constraint failed: big.id");
  depose_unnoticed("DELETE FROM big");
  const Reply stale = send(leader_, insert);
  world->machine(leader_).resume();
  EXPECT_EQ(outcome(stale), "failed: leadership lost while committing log");
  world->network().heal(false);
  expect_rows_everywhere(0);
}

TEST_F(ExecutorScenario, a_deposed_idle_leader_does_not_answer_a_repeated_key) {
  begin_with_table();
  ASSERT_EQ(outcome(send(leader_, kSmall, "key")), "ok");
  depose_unnoticed(kSmall);
  const Reply stale = send(leader_, kSmall, "key");
  world->machine(leader_).resume();
  EXPECT_EQ(outcome(stale), "failed: leadership lost while committing log");
  world->network().heal(false);
  expect_rows_everywhere(2);
}

// The transfer fails, so the same leader goes on. Its executor must have forgotten the write.
TEST_F(ExecutorScenario, an_entry_refused_during_a_transfer_leaves_no_trace) {
  begin_with_table();
  const std::size_t target = follower();
  isolate(target);
  std::optional<Status> transfer;
  world->machine(leader_).as_step([&](node::Node& node) {
    node.transfer_leadership(id(target), [&](Status status) { transfer = std::move(status); });
  });
  const std::string insert = "INSERT INTO big VALUES(1, 'once')";
  EXPECT_EQ(outcome(send(leader_, insert, "key")), "failed: leadership is being transferred");
  ASSERT_TRUE(until([&] { return transfer.has_value(); }));
  ASSERT_EQ(world->leader(), leader_);
  const Reply again = send(leader_, insert, "key");
  ASSERT_EQ(outcome(again), "ok");
  EXPECT_EQ(index_of(again), core(leader_).last_index());
  world->network().heal(false);
  expect_rows_everywhere(1);
}

// The change takes the index that the executor has stored with the key.
TEST_F(ExecutorScenario, a_key_keeps_its_raft_index_beside_a_membership_change) {
  begin_with_table();
  const LogIndex before = core(leader_).last_index();
  world->machine(leader_).stall(env::LaneKind::execute, milliseconds(15));
  const Reply first = send(leader_, kSmall, "key");
  const Reply twin = send(leader_, kSmall, "key");
  ASSERT_TRUE(until([&] { return writes().at(0).is_running; }));
  world->pause(follower(), seconds(5));  // It would ask for its vote again.
  world->change_member(follower(), Membership::learner);
  ASSERT_EQ(outcome(first), "ok");
  ASSERT_EQ(outcome(twin), "ok");
  ASSERT_EQ(core(leader_).membership_index(), before.next());
  EXPECT_EQ(index_of(first), core(leader_).last_index());
  EXPECT_EQ(index_of(twin), index_of(first));
  const std::size_t other = 3 - leader_ - follower();
  hand_over_to(other);
  const Reply again = send(other, kSmall, "key");
  ASSERT_EQ(outcome(again), "ok");
  EXPECT_EQ(index_of(again), index_of(first));
  EXPECT_EQ(rows(other), "1");
}

TEST_F(ExecutorScenario, a_write_is_rolled_back_when_its_client_disconnects) {
  begin_with_table();
  const auto client = std::make_shared<sql::Demand>();
  const Reply endless = begin_endless("key", client);
  const Reply next = send(leader_, kSmall, "key");
  client->end();
  EXPECT_TRUE(outcome(endless, seconds(1)).contains("its client disconnected"));
  EXPECT_EQ(outcome(next), "ok") << "the key was not stored";
  expect_rows_everywhere(1);
}

TEST_F(ExecutorScenario, a_waiting_write_does_not_run_after_its_client_has_disconnected) {
  begin_with_table();
  const Reply endless = begin_endless();
  const auto client = std::make_shared<sql::Demand>();
  const Reply waiting = send(leader_, kSmall, "", client);
  world->run_for(milliseconds(205));
  client->end();
  ASSERT_TRUE(cancel(writes().at(0).id));
  EXPECT_TRUE(outcome(waiting).contains("its client disconnected")) << outcome(waiting);
  expect_rows_everywhere(0);
}

TEST_F(ExecutorScenario, an_operator_lists_and_cancels_running_and_waiting_writes) {
  begin_with_table();
  const Reply endless = begin_endless();
  const Reply cancelled = send(leader_, kSmall);
  const Reply kept = send(leader_, kSmall);
  const auto listed = writes();
  ASSERT_EQ(listed.size(), 3u);
  EXPECT_EQ(listed[0].sql, kEndless);
  EXPECT_TRUE(listed[0].is_running);
  EXPECT_FALSE(listed[1].is_running);
  EXPECT_TRUE(cancel(listed[1].id));
  EXPECT_TRUE(outcome(cancelled, seconds(1)).contains("cancelled by an operator"));
  EXPECT_FALSE(endless->has_value());
  EXPECT_TRUE(cancel(listed[0].id));
  EXPECT_TRUE(outcome(endless, seconds(1)).contains("cancelled by an operator"));
  EXPECT_EQ(outcome(kept), "ok");
  EXPECT_FALSE(cancel(listed[0].id));
  expect_rows_everywhere(1);
}

// The limit is longer than the time that a write waits for its entry to be applied.
TEST_F(ExecutorScenario, the_time_limit_ends_a_write_and_not_the_one_that_waits_behind_it) {
  Swarm swarm = with_small_entries();
  swarm.node.apply_timeout = milliseconds(500);
  swarm.node.write_timeout = seconds(1);
  begin_with_table(swarm);
  const Term term = core(leader_).term();
  const TimePoint began = world->now();
  const Reply endless = begin_endless();
  const Reply waiting = send(leader_, kSmall);
  EXPECT_TRUE(outcome(endless).contains("execute timeout")) << outcome(endless);
  EXPECT_GE(world->now() - began, seconds(1));
  EXPECT_LT(world->now() - began, milliseconds(1'200));
  EXPECT_EQ(outcome(waiting), "ok");
  EXPECT_EQ(core(leader_).term(), term);
  expect_rows_everywhere(1);
}

TEST_F(ExecutorScenario, a_slow_write_does_not_hold_up_the_results_before_it) {
  begin_with_table();
  const Reply first = send(leader_, kSmall);
  const Reply second = send(leader_, kSmall, "key");
  const Reply endless = send(leader_, kEndless);
  const Reply last = send(leader_, kSmall);
  ASSERT_EQ(outcome(first, milliseconds(300)), "ok");
  ASSERT_EQ(outcome(second, milliseconds(1)), "ok");
  EXPECT_EQ(index_of(first), index_of(second)) << "they were one batch";
  EXPECT_EQ(rows(leader_), "2");
  EXPECT_FALSE(endless->has_value() || last->has_value());
  ASSERT_TRUE(cancel(writes().at(0).id));
  EXPECT_EQ(outcome(last), "ok");
  expect_rows_everywhere(3);
}

TEST_F(ExecutorScenario, a_crash_in_a_statement_loses_only_that_write) {
  begin_with_table(with_small_entries(1));
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  begin_endless();
  world->crash(leader_, {.power = true, .loss = Loss::all}, milliseconds(10));
  expect_rows_everywhere(1);
  EXPECT_EQ(outcome(send(leader_, kSmall)), "ok");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
