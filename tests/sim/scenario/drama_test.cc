// Scripted dramas: one story each, told to real nodes. The fuzzing runs tell thousands of such
// stories; these are the ones everybody should be able to read.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

TEST_F(Drama, every_node_serves_reads_and_writes) {
  begin(3);
  for (std::size_t i = 0; i < 3; ++i) {
    const auto value = static_cast<std::int64_t>(i) + 10;
    ASSERT_TRUE(write(i, 1, value)) << violation();
    EXPECT_EQ(read(i, 1, Level::strong), std::to_string(value));
    EXPECT_EQ(read((i + 1) % 3, 1, Level::linearizable), std::to_string(value));
    EXPECT_EQ(read(i, 1, Level::weak), std::to_string(value));
  }
  ASSERT_TRUE(converge(*world, seconds(5)));
  EXPECT_EQ(read(2, 1, Level::none), "12");
  EXPECT_EQ(read(2, 3, Level::none), "nil");
  EXPECT_EQ(violation(), "");
}

// A follower that hears nothing of its leader knows an old state. Whoever says which of his writes
// he wants to see is not shown it, but waits until the follower has caught up.
TEST_F(Drama, a_client_reads_its_own_writes_anywhere) {
  begin(3);
  const std::size_t leader = *world->leader();
  const std::size_t away = (leader + 1) % 3;
  ASSERT_TRUE(write(leader, 1, 1));
  ASSERT_TRUE(converge(*world, seconds(5)));
  world->network().split(std::uint64_t{1} << away);
  const Answer written = ask({.act = Act::write, .key = 1, .value = 2, .machine = leader});
  ASSERT_TRUE(written.raft_index);
  EXPECT_EQ(read(away, 1, Level::none), "1");
  const Task own{.act = Act::read,
                 .level = Level::none,
                 .key = 1,
                 .machine = away,
                 .min_index = *written.raft_index};
  const Answer late = ask(own);
  EXPECT_NE(late.outcome, check::Outcome::ok);
  world->queue().after(milliseconds(500), [this] { world->heal(); });
  const Answer seen = ask(own);
  ASSERT_EQ(seen.outcome, check::Outcome::ok) << seen.error;
  EXPECT_EQ(seen.results.at(0).rows.at(0).at(0), "2");
  EXPECT_EQ(violation(), "");
}

// The deposed leader still hears its clients. It must not answer from its own state alone.
TEST_F(Drama, isolated_leader_gives_no_stale_linearizable_read) {
  begin(3);
  const std::size_t old = *world->leader();
  ASSERT_TRUE(write(old, 1, 1));
  world->network().split(std::uint64_t{1} << old);
  const auto leader = new_leader(old);
  ASSERT_TRUE(leader);
  ASSERT_TRUE(write(*leader, 1, 2));
  EXPECT_EQ(read(old, 1, Level::linearizable), "");
  EXPECT_EQ(read(old, 1, Level::strong), "");
  EXPECT_EQ(read(old, 1, Level::none), "1");
  world->heal();
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(read(old, 1, Level::linearizable), "2");
}

// Both followers have asked a leader that is gone; one of them becomes the next, and has nobody to
// ask but itself.
TEST_F(Drama, reads_that_wait_for_a_leader_are_answered_where_one_is_elected) {
  begin(3);
  const std::size_t old = *world->leader();
  world->network().split(std::uint64_t{1} << old);
  std::size_t answered = 0;
  for (const std::size_t i : {(old + 1) % 3, (old + 2) % 3}) {
    api::Request request{.method = "GET",
                         .target = "/db/query?level=linearizable&q=SELECT%207",
                         .headers = {},
                         .body = {}};
    world->clients().send(i, std::move(request), seconds(9), [&](const Exchange& exchange) {
      if (exchange.response.body.find("[7]") != std::string::npos) ++answered;
    });
  }
  ASSERT_TRUE(new_leader(old));
  world->run_until([&] { return answered == 2; }, seconds(2));
  EXPECT_EQ(answered, 2u);
}

// A slow clock lets the old leader believe in itself for longer than the others wait: this is what
// level weak does not protect from, and why the test of the level above has teeth.
TEST_F(Drama, isolated_leader_with_a_slow_clock_gives_a_stale_weak_read) {
  bool seen = false;
  for (std::uint64_t seed = 1; seed <= 10 && !seen; ++seed) {
    begin(3, seed);
    const std::size_t old = *world->leader();
    ASSERT_TRUE(write(old, 1, 1));
    world->machine(old).set_drift(-499'000);
    world->network().split(std::uint64_t{1} << old);
    // While the old one still leads, in its own eyes, `leader()` names the newer.
    const auto leader = new_leader(old);
    ASSERT_TRUE(leader);
    ASSERT_TRUE(write(*leader, 1, 2));
    EXPECT_NE(read(old, 1, Level::linearizable), "1");
    seen = read(old, 1, Level::weak) == "1";
    EXPECT_EQ(violation(), "");
  }
  // The linearizable read above waits for its answer, so ask weak first in a second round.
  for (std::uint64_t seed = 1; seed <= 20 && !seen; ++seed) {
    begin(3, seed);
    const std::size_t old = *world->leader();
    ASSERT_TRUE(write(old, 1, 1));
    world->machine(old).set_drift(-499'000);
    world->network().split(std::uint64_t{1} << old);
    const auto leader = new_leader(old);
    ASSERT_TRUE(leader);
    ASSERT_TRUE(write(*leader, 1, 2));
    seen = read(old, 1, Level::weak) == "1";
  }
  EXPECT_TRUE(seen);
}

TEST_F(Drama, killed_leader_is_replaced_and_nothing_is_lost) {
  begin(3);
  const std::size_t old = *world->leader();
  for (std::int64_t i = 1; i <= 20; ++i) ASSERT_TRUE(write(old, i % 3 + 1, i));
  world->crash(old, {}, std::nullopt);
  const auto leader = new_leader(old);
  ASSERT_TRUE(leader);
  EXPECT_EQ(read(*leader, 3, Level::linearizable), "20");
  ASSERT_TRUE(write(*leader, 3, 21));
  world->start_machine(old);
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(read(old, 3, Level::none), "21");
}

TEST_F(Drama, cluster_wide_power_loss_keeps_every_acknowledged_write) {
  for (const Loss loss : {Loss::all, Loss::prefix, Loss::subset, Loss::torn_512, Loss::torn_4096}) {
    begin(3, 1 + static_cast<std::uint64_t>(loss));
    for (std::int64_t i = 1; i <= 30; ++i) {
      ASSERT_TRUE(write(static_cast<std::size_t>(i) % 3, i % 3 + 1, i));
    }
    for (std::size_t i = 0; i < 3; ++i) {
      world->crash(i, {.power = true, .loss = loss}, milliseconds(50));
    }
    ASSERT_TRUE(converge(*world, seconds(20))) << violation();
    EXPECT_EQ(read(0, 1, Level::strong), "30");
    EXPECT_EQ(read(1, 2, Level::linearizable), "28");
    EXPECT_EQ(read(2, 3, Level::none), "29");
    EXPECT_EQ(violation(), "");
  }
}

TEST_F(Drama, lone_node_survives_death_at_every_disk_operation) {
  begin(1);
  std::int64_t value = 0;
  for (std::uint64_t operations = 1; operations <= 40; ++operations) {
    const Crash crash{.power = operations % 2 == 0, .loss = Loss::torn_512};
    world->crash_in_job(0, operations, crash, milliseconds(10));
    std::int64_t acknowledged = value;
    for (int i = 0; i < 8; ++i) {
      if (write(0, 1, ++value)) acknowledged = value;
    }
    world->heal();
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
    const std::string now = read(0, 1, Level::strong);
    // An unknown write may have happened, an acknowledged one must have.
    ASSERT_GE(std::stoll(now), acknowledged) << "after " << operations << " operations";
    value = std::stoll(now) > value ? std::stoll(now) : value;
  }
}

TEST_F(Drama, node_whose_sync_fails_stops_and_comes_back) {
  begin(3);
  const std::size_t leader = *world->leader();
  const std::uint64_t starts = world->machine(leader).starts();
  world->fail_syncs(leader, 1);
  write(leader, 1, 1);
  world->run_until([&] { return world->machine(leader).starts() > starts; }, seconds(5));
  EXPECT_EQ(world->machine(leader).starts(), starts + 1);
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  ASSERT_TRUE(write(leader, 1, 2));
  EXPECT_EQ(read(leader, 1, Level::strong), "2");
}

TEST_F(Drama, paused_leader_is_replaced_and_follows_when_it_wakes) {
  begin(3);
  const std::size_t old = *world->leader();
  world->pause(old, seconds(5));
  const auto leader = new_leader(old);
  ASSERT_TRUE(leader);
  ASSERT_TRUE(write(*leader, 2, 7));
  ASSERT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_EQ(read(old, 2, Level::none), "7");
}

TEST_F(Drama, minority_cannot_write_and_majority_can) {
  begin(5);
  world->network().split(0b00011);
  world->run_for(seconds(3));
  EXPECT_FALSE(write(0, 1, 1));
  EXPECT_TRUE(write(3, 1, 2));
  world->heal();
  ASSERT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_EQ(read(1, 1, Level::linearizable), "2");
}

// Before anything is committed there is nothing that the first machine could join.
TEST_F(Drama, first_machine_founds_though_its_removal_was_asked_before) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 3;
  world.emplace(1, swarm);
  world->start();
  world->change_member(0, Membership::none, 1);
  world->crash(0, {.power = true, .loss = Loss::all}, milliseconds(10));
  EXPECT_TRUE(converge(*world, seconds(30))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
