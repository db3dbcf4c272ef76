// Dramas of repair: a node with a damaged log or database, and what must not keep it from getting
// whole again.
#include "base/bugs.h"
#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class RepairDrama : public StorageDrama {
 protected:
  // A follower has entries that nobody else will ever have, and one of their batches is damaged:
  // the others give it other entries, and then an image.
  void tell_with_delay(Duration delay, std::uint64_t seed, int later_writes = 6) {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.network.delay_min = swarm.network.delay_max = delay;
    swarm.node.raft.election_timeout = seconds(6);
    swarm.node.raft.heartbeat_interval = seconds(1);
    world.emplace(seed, swarm);
    world->start();
    ASSERT_TRUE(converge(*world, seconds(120))) << violation();
    ASSERT_TRUE(set_up(*world, seconds(60)));
    const std::size_t rotten = *world->leader();
    world->network().split(std::uint64_t{1} << rotten);
    for (int i = 0; i < 3; ++i) write(rotten, 1, 100 + i);
    world->crash(rotten, {}, std::nullopt);
    world->run_until([&] { return world->leader().has_value(); }, seconds(60));
    ASSERT_TRUE(world->leader());
    for (int i = 0; i < later_writes; ++i)
      world->run_until([&] { return write(*world->leader(), 1, i); }, seconds(9));
    const auto log = batches(rotten);
    ASSERT_GT(log.size(), 2u);
    flip_bit(rotten, log[log.size() - 2], storage::kBatchHeaderBytes + 15);
    world->network().heal(false);
    world->start_machine(rotten);
    ASSERT_TRUE(world->machine(rotten).repairing());
    whole_ = world->run_until([&] { return world->machine(rotten).running(); }, seconds(60));
    EXPECT_EQ(violation(), "");
  }
  bool whole_ = false;
};

// An answer that comes just before the time to ask again, and is refused just after it.
TEST_F(RepairDrama, goes_on_after_entries_that_are_refused_while_its_timer_runs) {
  for (const bool lost : {true, false}) {
    switch_bug_on(lost ? bug_named("repair_timer_lost") : Bug::none);
    int whole = 0;
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      tell_with_delay(microseconds(249'940), seed);
      if (whole_) ++whole;
    }
    if (lost)
      EXPECT_LT(whole, 3);
    else
      EXPECT_EQ(whole, 3);
  }
}

TEST_F(RepairDrama, takes_answers_that_are_longer_on_their_way_than_it_waits_to_ask_again) {
  tell_with_delay(milliseconds(400), 1);
  EXPECT_TRUE(whole_);
}

// Seed 130002770: the image that it needs stands beyond the end of everybody's log.
TEST_F(RepairDrama, does_not_wait_for_somebody_to_write) {
  tell_with_delay(milliseconds(1), 1, 0);
  EXPECT_TRUE(whole_);
}

// While it was off all have moved, itself too: what its damaged folder knows of the others is
// nobody's address any more.
TEST_F(RepairDrama, finds_the_others_where_they_have_moved_to) {
  begin(3);
  const std::size_t bad = follower();
  ASSERT_TRUE(write(bad, 1, 1));
  world->crash(bad, {}, std::nullopt);
  world->machine(bad).disk().flip_bit("db.sqlite", 100, 0);
  for (std::size_t i = 0; i < 3; ++i) world->move_machine(i, milliseconds(i == bad ? 500 : 10));
  ASSERT_TRUE(until([&] { return world->machine(bad).repairing(); })) << world->progress_text();
  EXPECT_TRUE(until([&] { return runs(bad); }, seconds(60))) << world->progress_text();
}

// Seed 62 of the marathons.
TEST_F(RepairDrama, waits_for_room_on_a_disk_that_overwrites_nothing) {
  begin(3);
  const std::size_t bad = follower();
  write_many(bad, 5);
  world->crash(bad, {}, std::nullopt);
  const auto log = batches(bad);
  flip_bit(bad, log[log.size() - 2], storage::kBatchHeaderBytes + 15);
  world->start_machine(bad);
  world->machine(bad).disk().set_full(true, sim::kCopyOnWrite);
  world->run_for(seconds(5));
  EXPECT_TRUE(world->machine(bad).repairing()) << violation();
  world->machine(bad).disk().set_full(false);
  EXPECT_TRUE(converge(*world, seconds(20))) << violation();
}

// Nobody else knows what this node has voted: there is nothing to ask for, and so it says what is
// wrong instead of repairing nothing, again and again.
TEST_F(RepairDrama, node_without_a_vote_file_that_can_be_read_does_not_try) {
  begin(3);
  const std::size_t bad = follower();
  world->crash(bad, {}, std::nullopt);
  for (const std::uint64_t slot : {0, 4096})
    world->machine(bad).disk().flip_bit("vote", slot + 20, 0);
  const Status started = world->machine(bad).start();
  ASSERT_FALSE(started);
  EXPECT_NE(started.error().text.find("vote"), std::string::npos) << started.error().text;
}

// It takes 40 s on the link, and its sender leads.
TEST_F(RepairDrama, takes_a_long_batch_in_pieces_and_once) {
  Swarm swarm = calm_swarm();
  swarm.network.bytes_per_second_min = swarm.network.bytes_per_second_max = 50'000;
  swarm.node.piece_bytes = 2'000;
  swarm.node.database.entry_bytes = 4u << 20;
  begin(swarm, 1);
  const std::size_t bad = follower();
  const std::size_t leader = *world->leader();
  const Term term = core(leader).term();
  const LogIndex last = core(bad).last_index();
  ask({.act = Act::write, .key = 1, .value = 7, .machine = leader, .bytes = 2'000'000});
  ASSERT_TRUE(until([&] { return core(bad).durable_index() > last; }, seconds(150)));
  const Batch long_one = batches(bad).back();
  world->run_for(seconds(10));
  write_many(leader, 2);
  world->crash(bad, {}, std::nullopt);
  flip_bit(bad, long_one, 1'000'000);
  std::uint64_t bytes = 0;
  std::size_t longest = 0;
  world->on_frame.listen([&](std::string_view frame) {
    bytes += frame.size();
    longest = std::max(longest, frame.size());
  });
  world->start_machine(bad);
  ASSERT_TRUE(world->machine(bad).repairing());
  EXPECT_TRUE(until([&] { return runs(bad); }, seconds(70))) << violation();
  EXPECT_LT(longest, 3'000u);
  EXPECT_GT(bytes, 2'000'000u);
  EXPECT_LT(bytes, 3'900'000u);
  EXPECT_EQ(core(leader).term(), term);
}

TEST_F(RepairDrama, asks_members_that_it_has_never_known) {
  begin(5);
  const auto leave = [this](std::size_t machine) {
    world->remove_member(machine);
    ASSERT_TRUE(until([&] { return member(machine) == nullptr; })) << world->progress_text();
    world->run_for(seconds(1));
  };
  hand_over_to(0);
  for (const std::size_t each : {3, 4}) leave(each);
  write_many(0, 30);
  snapshot_everywhere();
  world->crash(2, {}, std::nullopt);
  for (const std::size_t each : {3, 4}) world->lose_disk(each, seconds(1), true);
  ASSERT_TRUE(until([&] { return is_voter(3) && is_voter(4); }, seconds(60)))
      << world->progress_text();
  world->run_for(seconds(1));
  hand_over_to(3);
  for (const std::size_t each : {0, 1}) leave(each);
  for (const std::size_t each : {0, 1}) world->crash(each, {}, std::nullopt);
  world->machine(2).disk().flip_bit("db.sqlite", 100, 0);
  world->start_machine(2);
  ASSERT_TRUE(world->machine(2).repairing());
  EXPECT_TRUE(until([&] { return runs(2); }, seconds(90))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
