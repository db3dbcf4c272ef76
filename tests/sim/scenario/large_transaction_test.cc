// Scenarios in which something happens in the middle of a run, the series of entries that carries
// one large transaction.
#include <algorithm>

#include "tests/sim/support/write_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class LargeTransaction : public WriteDrama {
 protected:
  void snapshot(std::size_t machine) {
    std::optional<Result<bool>> made;
    world->machine(machine).as_step([&](node::Node& node) {
      node.snapshot(0, [&](Result<bool> result) { made = std::move(result); });
    });
    ASSERT_TRUE(until([&] { return made.has_value(); }));
    ASSERT_TRUE(*made) << made->error().text;
  }
  // The leader seals no further entry for this long.
  void hold_run(Duration span) { world->machine(leader_).stall(env::LaneKind::execute, span); }
  // A snapshot can reach the end of the log only if no run is open there.
  void expect_no_open_run() {
    for (std::size_t i = 0; i < world->size(); ++i) {
      snapshot(i);
      EXPECT_EQ(status(i).durable, status(i).last_index) << i;
    }
  }
};

TEST_F(LargeTransaction, is_invisible_until_its_last_entry) {
  begin_with_table();
  const Reply large = begin_run();
  hold_run(seconds(1));
  world->run_for(milliseconds(100));
  for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(rows(i), "0") << i;
  EXPECT_EQ(read(follower(), 1, check::Level::linearizable), "nil") << "reads do not wait for it";
  EXPECT_FALSE(large->has_value());
  EXPECT_EQ(outcome(large), "ok");
  expect_rows_everywhere(2000);
}

TEST_F(LargeTransaction, is_discarded_when_its_leader_is_deposed) {
  begin_with_table();
  const Reply large = begin_run("key");
  isolate(leader_);
  EXPECT_EQ(outcome(large), "failed: not leader");
  const auto next = new_leader(leader_);
  ASSERT_TRUE(next);
  world->network().heal(false);
  expect_rows_everywhere(0);
  expect_no_open_run();
  EXPECT_EQ(outcome(send(*next, kLarge, "key")), "ok");
  expect_rows_everywhere(2000);
}

TEST_F(LargeTransaction, is_settled_without_a_further_write_when_its_client_disconnects) {
  begin_with_table();
  const Term term = core(leader_).term();
  const LogIndex before = core(leader_).last_index();
  const auto client = std::make_shared<sql::Demand>();
  const Reply large = send(leader_, kLarge, "", client);
  ASSERT_TRUE(until([&] { return core(leader_).last_index() >= before + 10; }));
  hold_run(milliseconds(200));
  client->end();
  EXPECT_TRUE(outcome(large).contains("its client disconnected")) << outcome(large);
  world->run_for(seconds(1));
  expect_rows_everywhere(0);
  expect_no_open_run();
  EXPECT_EQ(core(leader_).term(), term);
}

TEST_F(LargeTransaction, that_is_cancelled_gives_way_to_the_next_one) {
  begin_with_table();
  const Reply cancelled = begin_run();
  const Reply next = send(leader_, kLarge);
  world->machine(leader_).as_step(
      [](node::Node& node) { EXPECT_TRUE(node.cancel_write(node.writes().at(0).id)); });
  EXPECT_TRUE(outcome(cancelled).contains("cancelled by an operator")) << outcome(cancelled);
  EXPECT_EQ(outcome(next), "ok");
  expect_rows_everywhere(2000);
}

TEST_F(LargeTransaction, is_settled_after_a_transfer_that_refuses_it_and_then_fails) {
  begin_with_table();
  const std::size_t target = follower();
  isolate(target);
  const Reply large = begin_run();
  world->machine(leader_).as_step(
      [&](node::Node& node) { node.transfer_leadership(id(target), [](Status) {}); });
  EXPECT_EQ(outcome(large), "failed: leadership is being transferred");
  world->run_for(seconds(2));
  ASSERT_EQ(world->leader(), leader_);
  world->network().heal(false);
  expect_rows_everywhere(0);
  expect_no_open_run();
}

TEST_F(LargeTransaction, commits_around_a_membership_change_and_keeps_its_key) {
  begin_with_table();
  const Reply large = begin_run("key");
  const LogIndex inside = core(leader_).last_index();
  hold_run(milliseconds(200));
  world->change_member(follower(), Membership::learner);
  ASSERT_EQ(outcome(large), "ok");
  EXPECT_GT(core(leader_).membership_index(), inside);
  EXPECT_LT(core(leader_).membership_index(), index_of(large));
  EXPECT_EQ(index_of(large), core(leader_).last_index());
  const Reply again = send(leader_, kLarge, "key");
  ASSERT_EQ(outcome(again), "ok");
  EXPECT_EQ(index_of(again), index_of(large));
  world->change_member(follower(), Membership::voter);
  expect_rows_everywhere(2000);
}

TEST_F(LargeTransaction, has_no_snapshot_inside_it_and_is_replayed_after_a_power_loss) {
  begin_with_table();
  const LogIndex before = core(leader_).last_index();
  const Reply large = begin_run();
  hold_run(seconds(1));
  world->run_for(milliseconds(100));
  for (std::size_t i = 0; i < 3; ++i) {
    snapshot(i);
    EXPECT_GT(status(i).applied, before) << i;
    EXPECT_EQ(status(i).durable, before) << i;
  }
  world->crash(follower(), {.power = true, .loss = Loss::all}, milliseconds(10));
  EXPECT_EQ(outcome(large), "ok");
  expect_rows_everywhere(2000);
  EXPECT_EQ(world->reopenings(), 0u) << "the log was enough";
}

TEST_F(LargeTransaction, is_discarded_when_all_nodes_restart) {
  for (const std::size_t nodes : {1, 3}) {
    begin_with_table(with_small_entries(nodes));
    begin_run();
    for (std::size_t i = 0; i < nodes; ++i) world->crash(i, {}, milliseconds(10));
    expect_rows_everywhere(0);
    expect_no_open_run();
    EXPECT_EQ(outcome(send(*world->leader(), kLarge)), "ok");
    expect_rows_everywhere(2000);
  }
}

TEST_F(LargeTransaction, reaches_a_node_that_joins_by_a_snapshot_meanwhile) {
  begin_with_table();
  const std::size_t joiner = follower();
  const Reply large = begin_run();
  hold_run(seconds(8));
  snapshot(leader_);
  world->lose_disk(joiner, milliseconds(1), true);
  const LogIndex inside = status(leader_).applied;
  ASSERT_TRUE(until([&] { return runs(joiner) && status(joiner).applied >= inside; }))
      << world->progress_text() << violation();
  EXPECT_EQ(world->reopenings(), 1u);
  EXPECT_FALSE(large->has_value()) << outcome(large);
  EXPECT_EQ(rows(joiner), "0");
  EXPECT_EQ(outcome(large), "ok");
  expect_rows_everywhere(2000);
}

TEST_F(LargeTransaction, beyond_the_wal_limit_gets_no_later_write_refused) {
  Swarm swarm = with_small_entries();
  swarm.node.checkpoint_wal_bytes = 64u << 10;
  swarm.node.wal_bytes_max = 256u << 10;
  begin_with_table(swarm);
  const Term term = core(leader_).term();
  // The checkpoint of a large transaction takes long.
  world->machine(leader_).stall(env::LaneKind::image, seconds(2));
  const Reply large = send(leader_, kLarge);
  const Reply waiting = send(leader_, kSmall);
  ASSERT_EQ(outcome(large), "ok");
  ASSERT_GT(status(leader_).wal_bytes, 2 * swarm.node.wal_bytes_max);
  EXPECT_EQ(outcome(waiting, milliseconds(100)), "ok");
  for (int i = 0; i < 20; ++i) EXPECT_EQ(outcome(send(leader_, kSmall)), "ok") << i;
  EXPECT_EQ(core(leader_).term(), term);
  expect_rows_everywhere(2021);
}

// The WAL cannot restart inside a run, and here the next run is always ready.
TEST_F(LargeTransaction, after_another_without_a_pause_keeps_the_wal_bounded) {
  Swarm swarm = with_small_entries();
  swarm.node.checkpoint_wal_bytes = 64u << 10;
  swarm.node.wal_bytes_max = 2u << 20;
  swarm.node.batch_entries_max = 1;
  begin_with_table(swarm);
  std::vector<Reply> replies(60);
  for (Reply& reply : replies) reply = send(leader_, "INSERT INTO big(b) VALUES(randomblob(1e5))");
  std::uint64_t longest = 0;
  until([&] {
    for (std::size_t i = 0; i < 3; ++i) longest = std::max(longest, status(i).wal_bytes);
    return replies.back()->has_value();
  });
  for (const Reply& reply : replies) EXPECT_EQ(outcome(reply), "ok");
  EXPECT_LT(longest, 1u << 20);
  expect_rows_everywhere(60);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
