// Dramas of entries that take a link longer than an election waits.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class FreightDrama : public MemberDrama {
 protected:
  // 60 kB in an election timeout of 300 ms.
  void begin_slow(std::uint64_t piece_bytes = 2'000) {
    Swarm swarm = calm_swarm();
    swarm.network.bytes_per_second_min = swarm.network.bytes_per_second_max = 200'000;
    swarm.node.piece_bytes = piece_bytes;
    swarm.node.pending_bytes_max = 400'000;
    swarm.node.cache_bytes_max = 100'000;
    begin(swarm, 1);
  }

  // Starts a write of 400 kB; two seconds on each link.
  void write_long(std::size_t machine) {
    const Task task{.act = Act::write, .key = 1, .value = 7, .machine = machine, .bytes = 400'000};
    answer_.reset();
    world->clients().send(machine, make_request(task, 3, seconds(9), false), seconds(9),
                          [this](const Exchange& exchange) { answer_ = read_answer(exchange); });
  }
  [[nodiscard]] bool written() const { return answer_ && answer_->outcome == check::Outcome::ok; }
  bool is_written_in_one_term(std::size_t machine) {
    const std::size_t leader = *world->leader();
    const Term term = core(leader).term();
    write_long(machine);
    until([&] { return answer_.has_value(); }, seconds(9));
    if (!written() || !converge(*world, seconds(10))) return false;
    return world->leader() == leader && core(leader).term() == term;
  }

  // The leader restarts before its followers miss it, while both keep forwarding long requests.
  bool elects_under_long_requests() {
    begin_slow();
    const std::size_t old = *world->leader();
    const Term term = core(old).term();
    world->crash(old, {}, milliseconds(10));
    for (int round = 0; round < 60; ++round) {
      for (const std::size_t follower : {(old + 1) % 3, (old + 2) % 3}) {
        const Task task{
            .act = Act::write, .key = 1, .value = 7, .machine = follower, .bytes = 5'000};
        world->clients().send(follower, make_request(task, 3, seconds(1), false), seconds(1),
                              [](const Exchange&) {});
      }
      world->run_for(milliseconds(50));
      if (world->leader() && core(*world->leader()).term() > term) return true;
    }
    return false;
  }

  std::optional<Answer> answer_;
};

TEST_F(FreightDrama, a_long_entry_deposes_nobody) {
  begin_slow();
  EXPECT_TRUE(is_written_in_one_term(*world->leader())) << world->progress_text();
  EXPECT_EQ(read(*world->leader(), 1, Level::linearizable), "7");
  EXPECT_EQ(violation(), "");
}

// Why there are pieces.
TEST_F(FreightDrama, a_long_entry_sent_whole_deposes_its_leader) {
  begin_slow(1u << 20);
  EXPECT_FALSE(is_written_in_one_term(*world->leader()));
}

// The follower's own answers go the same way as what it passes on.
TEST_F(FreightDrama, a_long_request_at_a_follower_deposes_nobody) {
  begin_slow();
  EXPECT_TRUE(is_written_in_one_term((*world->leader() + 1) % 3)) << world->progress_text();
  EXPECT_EQ(violation(), "");
}

TEST_F(FreightDrama, long_requests_to_a_former_leader_prevent_no_election) {
  EXPECT_TRUE(elects_under_long_requests()) << world->progress_text();
  EXPECT_EQ(violation(), "");
}

TEST_F(FreightDrama, a_former_leader_that_seems_alive_prevents_the_election) {
  const BugOn bug(bug_named("former_leader_seems_alive"));
  EXPECT_FALSE(elects_under_long_requests());
}

TEST_F(FreightDrama, long_entries_that_fill_the_backlog_have_no_short_write_refused) {
  begin_slow();
  const std::size_t leader = *world->leader();
  write_long(leader);
  world->run_for(milliseconds(1'500));
  ASSERT_FALSE(answer_);
  EXPECT_EQ(
      ask({.act = Act::write, .key = 3, .value = 1, .machine = leader, .bytes = 20'000}).outcome,
      check::Outcome::fail);
  EXPECT_TRUE(write(leader, 2, 5));
  EXPECT_TRUE(written());
}

TEST_F(FreightDrama, a_short_write_waits_for_one_long_one_and_not_for_all) {
  begin_slow();
  const std::size_t leader = *world->leader();
  int written = 0;
  const Task task{.act = Act::write, .key = 1, .value = 7, .machine = leader, .bytes = 70'000};
  for (int i = 0; i < 5; ++i)
    world->clients().send(leader, make_request(task, 3, seconds(9), false), seconds(9),
                          [&](const Exchange& exchange) {
                            written += read_answer(exchange).outcome == check::Outcome::ok;
                          });
  world->run_for(milliseconds(100));
  EXPECT_TRUE(write(leader, 2, 5));
  EXPECT_LE(written, 1);
  EXPECT_TRUE(until([&] { return written == 5; }, seconds(9)));
  EXPECT_EQ(violation(), "");
}

TEST_F(FreightDrama, reads_do_not_wait_for_a_long_entry) {
  begin_slow();
  const std::size_t leader = *world->leader();
  ASSERT_TRUE(write(leader, 2, 5));
  write_long(leader);
  world->run_for(milliseconds(300));
  for (std::size_t i = 0; i < 3; ++i) {
    const TimePoint asked = world->now();
    EXPECT_EQ(read(i, 2, Level::linearizable), "5");
    EXPECT_LT(world->now() - asked, milliseconds(300)) << i;
  }
  EXPECT_FALSE(answer_);
  EXPECT_TRUE(until([&] { return written(); }, seconds(9)));
}

// The leader reads it from its disk, which takes longer than the follower waits to ask again.
TEST_F(FreightDrama, a_follower_that_catches_up_is_sent_a_long_entry_once) {
  begin_slow();
  const std::size_t leader = *world->leader();
  const std::size_t late = (leader + 1) % 3;
  world->crash(late, {}, std::nullopt);
  write_long(leader);
  ASSERT_TRUE(until([&] { return written(); }, seconds(9)));
  ASSERT_TRUE(write(leader, 2, 5));
  world->run_for(seconds(5));
  std::uint64_t bytes = 0;
  world->on_frame.listen([&bytes](std::string_view frame) { bytes += frame.size(); });
  world->machine(leader).stall(env::LaneKind::log, seconds(1));
  world->start_machine(late);
  world->run_for(seconds(8));
  EXPECT_EQ(read(late, 2, Level::none), "5");
  EXPECT_LT(bytes, 750'000u);
}

TEST_F(FreightDrama, a_short_request_at_a_follower_passes_a_long_one) {
  begin_slow();
  const std::size_t follower = (*world->leader() + 1) % 3;
  write_long(follower);
  world->run_for(milliseconds(300));
  const TimePoint asked = world->now();
  EXPECT_TRUE(write(follower, 2, 5));
  EXPECT_LT(world->now() - asked, milliseconds(300));
}

// More of them than the leader remembers.
TEST_F(FreightDrama, a_long_request_that_thousands_have_passed_is_served) {
  Swarm swarm = calm_swarm();
  swarm.network.bytes_per_second_min = swarm.network.bytes_per_second_max = 2'000'000;
  swarm.node.piece_bytes = 2'000;
  swarm.node.apply_timeout = seconds(20);
  begin(swarm, 1);
  const std::size_t follower = (*world->leader() + 1) % 3;
  const Task heavy{
      .act = Act::write, .key = 1, .value = 7, .machine = follower, .bytes = 6'000'000};
  world->clients().send(follower, make_request(heavy, 3, seconds(30), false), seconds(30),
                        [this](const Exchange& exchange) { answer_ = read_answer(exchange); });
  world->run_for(milliseconds(100));
  const LogIndex last = core(*world->leader()).last_index();
  const Task light{.act = Act::read, .level = Level::weak, .key = 2, .machine = follower};
  int passed = 0;
  for (int asked = 1; asked <= 4'200; ++asked) {
    world->clients().send(follower, make_request(light, 3, seconds(9), false), seconds(9),
                          [&](const Exchange&) { ++passed; });
    ASSERT_TRUE(until([&] { return asked - passed < 300; }));
  }
  ASSERT_EQ(core(*world->leader()).last_index(), last);
  EXPECT_TRUE(until([&] { return written(); }, seconds(20)));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
