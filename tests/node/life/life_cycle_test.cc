// The life cycle in a simulated cluster. The World's LifeOracle watches every test.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/bugs.h"
#include "sim/features/lifecycle/stop_drill.h"
#include "sim/oracles/life_oracle.h"
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class LifeCycle : public Drama {
 protected:
  ~LifeCycle() override { switch_bug_on(Bug::none); }

  // Returns the rule that the stop drill finds violated.
  std::string drill_with(Bug bug) {
    switch_bug_on(bug);
    Swarm swarm = calm_swarm();
    swarm.life = {.snapshot_interval = seconds(1), .reap = {.voters = seconds(6)}};
    begin(swarm, 1);
    run_stop_drill(*world);
    return violation().substr(0, violation().find(':'));
  }
  bool exits(std::size_t machine) {
    return world->run_until([&] { return !world->machine(machine).alive(); }, seconds(30));
  }
  std::optional<api::Response> queue_a_write(std::size_t machine) {
    return world->ask(machine, {.method = "POST",
                                .target = "/db/execute?queue&noleader",
                                .headers = {{"content-type", "application/json"}},
                                .body = R"j(["INSERT INTO queued(tag) VALUES(1)"])j"});
  }
};

TEST_F(LifeCycle, a_healthy_cluster_passes_the_stop_drill) {
  EXPECT_EQ(drill_with(Bug::none), "") << violation();
  EXPECT_EQ(world->seen(Sign::stopped), 7u);
  EXPECT_EQ(world->seen(Sign::left_cluster), 1u);
  EXPECT_EQ(world->seen(Sign::reaped), 1u);
}

TEST_F(LifeCycle, the_stop_drill_finds_injected_bugs) {
  EXPECT_EQ(drill_with(bug_named("stop_keeps_leadership")), "graceful stop kept leadership");
  EXPECT_EQ(drill_with(bug_named("live_member_reaped")), "live member reaped");
  EXPECT_EQ(drill_with(bug_named("silent_member_kept")), "silent member not reaped");
}

TEST_F(LifeCycle, a_node_without_a_quorum_waits_five_seconds_for_its_queue_and_logs_the_loss) {
  begin(3);
  for (const std::size_t other : {1u, 2u}) world->crash(other, {}, std::nullopt);
  ASSERT_EQ(queue_a_write(0).value().status, 200u);
  const TimePoint began = world->now();
  world->stop(0, false, std::nullopt);
  world->run_for(seconds(3));
  EXPECT_EQ(queue_a_write(0).value().status, 503u);
  ASSERT_TRUE(exits(0)) << violation();
  EXPECT_GE(world->now() - began, seconds(5));
  EXPECT_EQ(world->life_oracle().last_stop(0).queued_writes_lost, 1u);
}

TEST_F(LifeCycle, a_node_that_installs_a_snapshot_while_it_stops_reopens_for_its_queue) {
  Swarm swarm = calm_swarm();
  swarm.node.durable_point_entries = 3;
  swarm.node.log_keep_entries = 0;
  begin(swarm, 1);
  const std::size_t leader = *world->leader();
  const std::size_t behind = (leader + 1) % 3;
  world->network().split(1u << behind);
  for (int value = 1; value <= 30; ++value) ASSERT_TRUE(write(leader, 1, value));
  world->run_for(seconds(1));
  ASSERT_EQ(queue_a_write(behind).value().status, 200u);
  // The response to the queued write is lost until the node has reopened.
  world->network().watch([&](std::size_t, std::string_view bytes) {
    const auto frame = wire::decode_frame(bytes);
    const bool is_reply = frame && std::holds_alternative<wire::ForwardReply>(frame->body);
    world->network().set_cut(leader, behind, is_reply && world->reopenings() == 0);
  });
  world->stop(behind, false, std::nullopt);
  world->network().heal(false);
  ASSERT_TRUE(exits(behind)) << violation();
  EXPECT_GE(world->reopenings(), 1u);
  EXPECT_EQ(world->life_oracle().last_stop(behind).queued_writes_lost, 0u);
}

TEST_F(LifeCycle, a_forced_recovery_renames_the_file_on_every_node) {
  begin(3);
  world->recover_all({milliseconds(1), milliseconds(1), seconds(2)});
  world->run_for(seconds(1));
  EXPECT_TRUE(world->machine(0).peers_file()) << "n3 has not taken part yet";
  EXPECT_TRUE(world->run_until([&] { return world->seen(Sign::recovered) == 3; }, seconds(20)))
      << violation();
}

TEST_F(LifeCycle, a_peers_file_without_this_node_is_refused) {
  begin(1);
  world->crash(0, {}, std::nullopt);
  world->machine(0).set_peers_file(R"([{"id": "n2", "address": "n2:4002"}])");
  const Status started = world->machine(0).start();
  ASSERT_FALSE(started);
  EXPECT_TRUE(started.error().text.starts_with("this node, n1, is not among the members"));
}

TEST_F(LifeCycle, a_removed_node_stops_if_it_is_told_to) {
  Swarm swarm = calm_swarm();
  swarm.life.stop_when_removed = true;
  begin(swarm, 1);
  const std::size_t follower = (*world->leader() + 1) % 3;
  world->remove_member(follower);
  ASSERT_TRUE(exits(follower)) << violation();
  EXPECT_EQ(world->seen(Sign::removal_stop), 1u);
  EXPECT_TRUE(world->life_oracle().last_stop(follower).status);
}

TEST_F(LifeCycle, a_shutdown_delay_is_not_extended_for_a_silent_transaction) {
  Swarm swarm = calm_swarm();
  swarm.life.shutdown_delay = milliseconds(100);
  begin(swarm, 1);
  const std::size_t leader = *world->leader();
  const api::Request request{.method = "POST",
                             .target = "/v2/pipeline",
                             .headers = {{"content-type", "application/json"}},
                             .body = R"j({"requests": [
        {"type": "execute", "stmt": {"sql": "BEGIN"}},
        {"type": "execute", "stmt": {"sql": "INSERT INTO queued(tag) VALUES(1)"}}]})j"};
  ASSERT_EQ(world->ask(leader, request).value().status, 200u);
  const TimePoint began = world->now();
  world->stop(leader, false, std::nullopt);
  ASSERT_TRUE(exits(leader)) << violation();
  EXPECT_GE(world->now() - began, milliseconds(1'900));
  EXPECT_LT(world->now() - began, seconds(3));
}

TEST_F(LifeCycle, more_joining_nodes_than_challenges_cause_no_message_storm) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 5;
  swarm.network.double_per_10k = 2'000;
  swarm.tunables["join_challenges"] = 1;
  begin(swarm, 1);
  EXPECT_TRUE(world->run_until([&] { return world->converged(); }, seconds(5))) << violation();
  EXPECT_LT(world->network().frames_sent(), 5'000u);
}

class Rejoining : public LifeCycle {
 protected:
  // Removes n3 as soon as it is ready after a restart, and returns whether it is a member later.
  bool rejoins_after_removal() {
    begin(3);
    SimNetwork::Deliver deliver;
    deliver = world->network().on_deliver(
        [&](std::size_t from, std::size_t to, std::string bytes, std::uint64_t id) {
          const auto frame = wire::decode_frame(bytes);
          const auto* reply = frame ? std::get_if<wire::JoinReply>(&frame->body) : nullptr;
          if (reply == nullptr || reply->answer != wire::JoinReply::Answer::joined)
            deliver(from, to, std::move(bytes), id);
        });
    world->crash(2, {}, std::nullopt);
    world->start_machine(2);
    EXPECT_TRUE(
        world->run_until([&] { return world->machine(2).node().status().ready; }, seconds(10)));
    world->remove_member(2);
    world->run_for(seconds(10));
    world->network().on_deliver(std::move(deliver));
    return is_member("n3");
  }
  bool is_member(const std::string& name) {
    const raft::Core& core = world->machine(world->leader().value()).node().core();
    return core.membership().find(NodeId{name}) != nullptr;
  }
};

TEST_F(Rejoining, a_node_that_was_ready_stays_out_after_its_removal) {
  EXPECT_FALSE(rejoins_after_removal());
  switch_bug_on(bug_named("ready_node_rejoins"));
  EXPECT_TRUE(rejoins_after_removal());
}

TEST_F(Rejoining, a_stopping_node_does_not_ask_to_be_added_again) {
  Swarm swarm = calm_swarm();
  swarm.life.shutdown_delay = seconds(5);
  begin(swarm, 1);
  world->crash(2, {}, std::nullopt);
  world->remove_member(2);
  world->run_for(seconds(1));
  ASSERT_FALSE(is_member("n3"));
  world->network().split(1U << 2U);
  world->start_machine(2);
  world->run_for(milliseconds(20));
  world->stop(2, false, std::nullopt);
  world->run_for(milliseconds(20));
  world->network().heal(true);
  ASSERT_TRUE(exits(2)) << violation();
  EXPECT_FALSE(is_member("n3"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
