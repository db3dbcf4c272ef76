// What an operator reads in the log about elections, membership changes and snapshots, and the
// count of leader changes.
#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class EventLog : public StorageDrama {
 protected:
  // The sink must not outlive `lines_`.
  void TearDown() override { world.reset(); }

  void begin_logged(Swarm swarm = calm_swarm()) {
    swarm.nodes = 3;
    world.emplace(1, swarm, [this](const TraceEvent& event) {
      if (event.kind == EventKind::log)
        lines_.push_back(event.node + " [" + event.type + "] " + event.text("text"));
    });
    world->start();
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
  }
  // The number of log lines of this machine that start with `text`, which includes the module.
  std::ptrdiff_t logged(std::size_t machine, const std::string& text) {
    const std::string wanted = id(machine).value + " " + text;
    return std::ranges::count_if(lines_, [&](const auto& line) { return line.contains(wanted); });
  }

  std::vector<std::string> lines_;
};

TEST_F(EventLog, the_term_jump_is_explained_only_by_the_candidate) {
  Swarm swarm = calm_swarm();
  swarm.node.raft.first_term_jump_max = 1U << 16U;
  begin_logged(swarm);
  const std::string term = to_string(core(0).term());
  ASSERT_GT(core(0).term().value, 1000U);
  EXPECT_EQ(logged(0, "[raft] starting an election for term " + term +
                          " with last log index 1 (random jump from term 1, normal after a start)"),
            1);
  EXPECT_EQ(logged(0, "[raft] became leader in term " + term), 1);
  EXPECT_EQ(logged(1, "[raft] following leader n1 in term " + term), 1);
  EXPECT_EQ(logged(1, "[raft] following leader n1 in term " + term + " ("), 0);
}

TEST_F(EventLog, a_failover_is_logged_and_counts_as_one_leader_change) {
  begin_logged();
  const std::size_t old = *world->leader();
  const std::size_t watcher = follower();
  EXPECT_EQ(status(watcher).leader_changes.count, 1U);
  world->crash(old, {}, std::nullopt);
  const std::size_t next = new_leader(old).value_or(old);
  ASSERT_NE(next, old);
  world->run_for(seconds(5));
  const std::size_t other = 3 - old - next;
  const std::string term = " in term " + to_string(core(next).term());
  EXPECT_EQ(logged(next, "[raft] lost contact with leader " + id(old).value), 1);
  EXPECT_EQ(logged(next, "[raft] became leader" + term), 1);
  EXPECT_EQ(logged(other, "[raft] voted for node " + id(next).value + term), 1);
  EXPECT_EQ(logged(other, "[raft] following leader " + id(next).value + term), 1);
  EXPECT_EQ(status(next).leader_changes.count, 2U);
  EXPECT_EQ(status(other).leader_changes.count, 2U);
}

TEST_F(EventLog, a_leader_without_quorum_says_so_and_does_not_repeat_itself) {
  begin_logged();
  const std::size_t leader = *world->leader();
  const std::string term = to_string(core(leader).term());
  lines_.clear();
  for (std::size_t each = 0; each < 3; ++each)
    if (each != leader) world->crash(each, {}, std::nullopt);
  world->run_for(seconds(30));
  EXPECT_EQ(logged(leader, "[raft] stepped down as leader of term " + term +
                               ": lost contact with a quorum (2 of 3 voters are needed)"),
            1);
  EXPECT_EQ(logged(leader, "[raft] no leader in term " + term + "; starting a pre-vote"), 1);
  EXPECT_EQ(logged(leader, "[raft] "), 2);
}

TEST_F(EventLog, membership_changes_are_logged_once_and_not_again_after_a_restart) {
  begin_logged();
  EXPECT_EQ(logged(0, "[members] added node n2 at n2:4002 as a non-voter"), 1);
  EXPECT_EQ(logged(0, "[members] promoted node n2 to voter"), 1);
  remove(0, 2, false);
  ASSERT_TRUE(until([&] { return !removals_.empty(); }));
  world->run_for(seconds(1));
  EXPECT_EQ(logged(0, "[members] removed node n3 at n3:4002"), 1);
  EXPECT_EQ(logged(1, "[members] removed node n3 at n3:4002"), 1);
  lines_.clear();
  world->crash(1, {}, std::nullopt);
  world->start_machine(1);
  ASSERT_TRUE(until([&] { return runs(1) && status(1).ready; }));
  EXPECT_EQ(logged(1, "[raft] starting in term "), 1);
  EXPECT_EQ(logged(1, "[members] "), 0);
}

TEST_F(EventLog, a_snapshot_is_logged_from_creation_to_installation) {
  begin_logged();
  const std::size_t leader = *world->leader();
  const std::size_t lagging = follower();
  world->crash(lagging, {}, std::nullopt);
  write_many(leader, 50);
  snapshot_everywhere();
  const std::string index = to_string(status(leader).durable);
  EXPECT_EQ(logged(leader, "[snapshot] created a snapshot at index " + index), 1);
  world->start_machine(lagging);
  ASSERT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_EQ(logged(leader, "[snapshot] sending the snapshot at index " + index), 1);
  EXPECT_EQ(logged(leader, "[snapshot] sent the last chunk of the snapshot at index " + index), 1);
  EXPECT_EQ(logged(lagging, "[snapshot] receiving the snapshot at index " + index), 1);
  EXPECT_EQ(logged(lagging, "[snapshot] installed the snapshot at index " + index), 1);
}

TEST_F(EventLog, automatic_snapshots_share_one_line_a_minute) {
  Swarm swarm = calm_swarm();
  swarm.node.durable_point_entries = 5;
  swarm.node.log_keep_entries = 5;
  begin_logged(swarm);
  write_many(0, 50);
  ASSERT_GT(status(0).durable.value, 40U);
  EXPECT_EQ(logged(0, "[snapshot] created"), 1);
  world->run_for(seconds(60));
  write_many(0, 10);
  EXPECT_EQ(logged(0, "[snapshot] created"), 2);
  EXPECT_TRUE(std::ranges::any_of(lines_, [](const std::string& line) {
    return line.contains("more since the last message); the Raft log is compacted through index");
  }));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
