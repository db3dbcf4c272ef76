// Faults of a World that its nemesis brings about and no other drama tells: disks that go back at a
// moment when nobody counts on them, slow openings, several damaged machines at once, and a second
// cluster whose nodes have the same ids and come to the first one's addresses.
#include "sim/faults/nemesis.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class WorldFaults : public MemberDrama {
 protected:
  void begin_with(Fault fault, std::size_t nodes, std::uint64_t seed = 1) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.faults[static_cast<std::size_t>(fault)] = 1;
    swarm.damaged_max = nodes == 5 ? 2 : 1;
    begin(swarm, seed);
  }
  // The faults that this one meets in a sweep: each machine dies now and then, and is cut off.
  void live_with(Fault fault, std::size_t nodes, std::uint64_t seed) {
    begin_with(fault, nodes, seed);
    Nemesis nemesis(*world);
    nemesis.start(world->now() + seconds(10));
    Rng story(seed);
    for (int step = 0; step < 10 && !world->violations().any(); ++step) {
      nemesis.strike(story.chance(1, 2) ? Fault::power_loss : Fault::isolate_one);
      if (const auto led_by = world->leader())
        world->clients().send(
            *led_by,
            make_request({.act = Act::write, .key = 1, .value = step}, 3, seconds(1), false),
            seconds(1), [](const Exchange&) {});
      world->run_for(Duration(story.below(1'000'000'000)));
    }
    world->heal();
    EXPECT_TRUE(converge(*world, seconds(90))) << violation();
  }
};

TEST_F(WorldFaults, disk_goes_back_where_all_others_hold_the_same) {
  begin_with(Fault::roll_back, 3);
  hand_over_to(0);
  world->keep_disk(2);
  ASSERT_TRUE(write(0, 1, 1));
  ASSERT_TRUE(until([&] { return world->could_go_back(2); }));
  world->crash(1, {}, std::nullopt);
  EXPECT_FALSE(world->could_go_back(2)) << "one of them is away, and may lack something";
  world->start_machine(1);
  ASSERT_TRUE(until([&] { return world->could_go_back(2); }));
  world->roll_back_disk(2, milliseconds(50));
  ASSERT_TRUE(write(0, 1, 2));
  EXPECT_TRUE(until([&] { return world->seen(Sign::went_back) == 1; }));
  EXPECT_TRUE(until([&] { return is_voter(2) && world->converged(); }, seconds(20)));
  EXPECT_EQ(read(2, 1, Level::linearizable), "2");
}

TEST_F(WorldFaults, process_that_opens_slowly_hears_nothing_meanwhile) {
  begin_with(Fault::slow_opening, 3);
  hand_over_to(0);
  world->open_slowly(2, seconds(5));
  world->crash(2, {}, milliseconds(10));
  world->run_for(seconds(1));
  ASSERT_TRUE(write(0, 1, 1));
  world->run_for(seconds(3));
  EXPECT_EQ(status(2).applied, LogIndex{});
  EXPECT_TRUE(until([&] { return world->converged(); }));
  EXPECT_EQ(world->seen(Sign::opened_slowly), 1u);
}

TEST_F(WorldFaults, two_of_five_lose_their_disks_at_once) {
  begin_with(Fault::lost_disk, 5);
  ASSERT_TRUE(write(0, 1, 1));
  for (const std::size_t each : {1u, 3u}) world->lose_disk(each, milliseconds(50), true);
  EXPECT_EQ(world->seen(Sign::damaged_beside), 1u);
  ASSERT_TRUE(converge(*world, seconds(60))) << violation();
  for (const std::size_t each : {1u, 3u}) EXPECT_EQ(read(each, 1, Level::linearizable), "1");
}

TEST_F(WorldFaults, machines_trade_addresses_with_another_cluster) {
  begin_with(Fault::trade_address, 3);
  world->run_for(seconds(3));
  for (const std::size_t each : {0u, 1u, 2u, 1u}) {
    const std::string before = world->machine(each).raft_address();
    world->trade_address(each, milliseconds(50));
    EXPECT_NE(world->machine(each).raft_address(), before);
    world->run_for(seconds(4));
  }
  EXPECT_GT(world->seen(Sign::crossed_frame), 0u);
  world->heal();
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  EXPECT_TRUE(until([&] { return world->neighbours_are_well(); })) << violation();
  EXPECT_EQ(violation(), "");
}

// Two clusters call their nodes alike, and an address has gone from one to the other. Who asks
// there for his own cluster is not to be told that his data was copied, and to throw it away.
TEST_F(WorldFaults, namesake_of_another_cluster_is_no_copy) {
  begin(3);
  std::optional<wire::JoinReply> told;
  world->network().watch([&](std::size_t, std::string_view bytes) {
    auto frame = wire::decode_frame(bytes);
    auto* reply = frame ? std::get_if<wire::JoinReply>(&frame->body) : nullptr;
    if (reply != nullptr) told = std::move(*reply);
  });
  const raft::Member asker{id(0), "elsewhere:4002"};
  world->machine(0).receive(wire::encode_frame({.from = id(0),
                                                .to = {},
                                                .body = wire::JoinAsk{.id = 5, .member = asker},
                                                .reply_to = "elsewhere:4002",
                                                .cluster = {.high = 7, .low = 7}}));
  ASSERT_TRUE(until([&] { return told.has_value(); }));
  EXPECT_EQ(told->answer, wire::JoinReply::Answer::foreign) << told->reason;
  EXPECT_EQ(status(0).turned_away.copies, 0u);
}

TEST_F(WorldFaults, all_find_together_whatever_else_fails) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    for (const Fault fault : {Fault::roll_back, Fault::slow_opening, Fault::trade_address,
                              Fault::bit_rot, Fault::lost_disk}) {
      SCOPED_TRACE(std::string(fault_name(fault)) + ", seed " + std::to_string(seed));
      live_with(fault, seed % 2 == 0 ? 5 : 3, seed);
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
