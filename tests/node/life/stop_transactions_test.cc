// What a graceful stop does for open transactions, in a simulated cluster.
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "node/stream/streams.h"
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class StopWithTransactions : public Drama {
 protected:
  ~StopWithTransactions() override { switch_bug_on(Bug::none); }

  void begin_with_table(const Swarm& swarm = calm_swarm()) {
    begin(swarm, 1);
    leader_ = world->leader().value();
    follower_ = (leader_ + 1) % world->size();
    other_ = (leader_ + 2) % world->size();
    ASSERT_TRUE(run(leader_, "CREATE TABLE t(a)")) << reply_;
    baton_ = "null";
  }

  // Sends a statement on the test's stream, and returns whether it succeeded.
  bool run(std::size_t machine, const std::string& sql) {
    const auto response = world->ask(
        machine, {.method = "POST",
                  .target = "/v2/pipeline",
                  .headers = {},
                  .body = R"({"baton":)" + baton_ + R"(,"requests":[{"type":"execute",)" +
                          R"("stmt":{"sql":")" + sql + R"("}}]})"});
    reply_ = response ? response->body : "no response";
    const std::string key = R"("baton":")";
    const std::size_t found = reply_.find(key);
    if (found == std::string::npos) return false;
    const std::size_t quote = found + key.size() - 1;
    baton_ = reply_.substr(quote, reply_.find('"', quote + 1) + 1 - quote);
    return !reply_.contains(R"("error")");
  }

  // Stops `owner`, and returns whether its transaction can go on for 4 s through `via` and commit.
  bool commits_after_stop(std::size_t owner, std::size_t via) {
    EXPECT_TRUE(run(owner, "BEGIN") && run(owner, "INSERT INTO t VALUES(0)")) << reply_;
    world->stop(owner, false, std::nullopt);
    for (int i = 0; i < 8; ++i) {
      world->run_for(milliseconds(500));
      if (!run(via, "INSERT INTO t VALUES(1)")) return false;
    }
    return run(via, "COMMIT");
  }

  bool exits_within(std::size_t machine, Duration limit) {
    return world->run_until([&] { return !world->machine(machine).alive(); }, limit);
  }
  unsigned status_of(std::size_t machine, const std::string& target) {
    return world->ask(machine, {.method = "GET", .target = target, .headers = {}, .body = ""})
        .value()
        .status;
  }

  std::size_t leader_ = 0;
  std::size_t follower_ = 0;
  std::size_t other_ = 0;
  std::string baton_ = "null";  // As JSON.
  std::string reply_;
};

TEST_F(StopWithTransactions, a_follower_waits_for_a_transaction_that_goes_on_through_another_node) {
  begin_with_table();
  EXPECT_TRUE(commits_after_stop(follower_, other_)) << reply_;
  EXPECT_TRUE(exits_within(follower_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, a_follower_waits_until_a_client_has_learned_of_its_rollback) {
  begin_with_table();
  ASSERT_TRUE(run(follower_, "BEGIN") && run(follower_, "INSERT INTO t VALUES(0)")) << reply_;
  world->machine(leader_).as_step([](node::Node& node) {
    EXPECT_TRUE(node.cancel_write(node.streams().status().writer.value().write_id));
  });
  world->stop(follower_, false, std::nullopt);
  world->run_for(seconds(1));
  EXPECT_FALSE(run(other_, "COMMIT"));
  EXPECT_TRUE(reply_.contains("TRANSACTION_ABORTED")) << reply_;
  EXPECT_TRUE(exits_within(follower_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, the_injected_bug_ends_that_transaction) {
  switch_bug_on(bug_named("stop_ends_transactions"));
  begin_with_table();
  EXPECT_FALSE(commits_after_stop(follower_, other_));
}

TEST_F(StopWithTransactions, a_leader_hands_over_before_it_waits_for_its_transactions) {
  begin_with_table();
  EXPECT_TRUE(commits_after_stop(leader_, other_)) << reply_;
  EXPECT_NE(world->leader().value(), leader_);
  EXPECT_TRUE(exits_within(leader_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, a_leader_waits_for_a_transaction_that_cannot_be_recorded) {
  begin_with_table();
  ASSERT_TRUE(run(leader_, "CREATE TEMP TABLE scratch(a)")) << reply_;
  EXPECT_TRUE(commits_after_stop(leader_, other_)) << reply_;
  EXPECT_TRUE(exits_within(leader_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, a_leader_that_does_not_hand_over_waits_for_such_a_transaction_too) {
  Swarm swarm = calm_swarm();
  swarm.life.step_down = false;
  begin_with_table(swarm);
  ASSERT_TRUE(run(follower_, "CREATE TEMP TABLE scratch(a)") && run(follower_, "BEGIN") &&
              run(follower_, "INSERT INTO t VALUES(0)"))
      << reply_;
  world->stop(leader_, false, std::nullopt);
  world->run_for(milliseconds(1'500));
  EXPECT_TRUE(run(follower_, "COMMIT")) << reply_;
  EXPECT_TRUE(exits_within(leader_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, in_version_1_a_leader_waits_before_it_hands_over) {
  const Swarm swarm = calm_swarm();
  world.emplace(1, swarm);
  for (std::size_t i = 0; i < world->size(); ++i) world->upgrades().install(i, {1, 1});
  world->start();
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  const std::size_t leader = world->leader().value();
  ASSERT_EQ(world->machine(leader).node().cluster_version(), wire::kFirstVersion);
  ASSERT_TRUE(run(leader, "CREATE TABLE t(a)")) << reply_;
  EXPECT_TRUE(commits_after_stop(leader, (leader + 1) % 3)) << reply_;
  EXPECT_TRUE(exits_within(leader, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, an_idle_transaction_delays_the_stop_by_two_seconds) {
  begin_with_table();
  ASSERT_TRUE(run(follower_, "BEGIN") && run(follower_, "SELECT * FROM t")) << reply_;
  world->stop(follower_, false, std::nullopt);
  EXPECT_FALSE(exits_within(follower_, milliseconds(1'800)));
  EXPECT_TRUE(exits_within(follower_, seconds(1))) << violation();
}

TEST_F(StopWithTransactions, an_endless_transaction_delays_the_stop_by_ten_seconds) {
  begin_with_table();
  ASSERT_TRUE(run(follower_, "BEGIN")) << reply_;
  const TimePoint began = world->now();
  world->stop(follower_, false, std::nullopt);
  while (!exits_within(follower_, milliseconds(300)) && world->now() - began < seconds(20))
    run(follower_, "SELECT 1");
  EXPECT_GE(world->now() - began, seconds(10));
  EXPECT_LT(world->now() - began, seconds(11));
}

TEST_F(StopWithTransactions, a_stream_begins_no_further_transaction_on_a_stopping_node) {
  Swarm swarm = calm_swarm();
  swarm.life.shutdown_delay = seconds(3);
  begin_with_table(swarm);
  ASSERT_TRUE(run(follower_, "SELECT 1")) << reply_;
  world->stop(follower_, false, std::nullopt);
  world->run_for(seconds(2));
  EXPECT_EQ(status_of(follower_, "/readyz"), 503U);
  EXPECT_EQ(status_of(follower_, "/readyz?noleader"), 200U);
  ASSERT_TRUE(run(follower_, "BEGIN") && run(follower_, "INSERT INTO t VALUES(1)")) << reply_;
  ASSERT_TRUE(exits_within(follower_, seconds(2))) << violation();
  EXPECT_TRUE(run(other_, "COMMIT")) << reply_;
}

TEST_F(StopWithTransactions, a_transaction_that_a_stopped_node_has_relayed_gives_way_to_writes) {
  Swarm swarm = calm_swarm();
  swarm.life.shutdown_delay = milliseconds(200);
  begin_with_table(swarm);
  world->stop(follower_, false, std::nullopt);
  world->run_for(milliseconds(50));
  ASSERT_TRUE(run(follower_, "BEGIN") && run(follower_, "INSERT INTO t(rowid) VALUES(1)"))
      << reply_;
  const std::string relayed = std::exchange(baton_, "null");
  const TimePoint began = world->now();
  EXPECT_TRUE(run(other_, "INSERT INTO t(rowid) VALUES(2)")) << reply_;
  EXPECT_LT(world->now() - began, seconds(1));
  baton_ = relayed;
  EXPECT_TRUE(run(other_, "COMMIT")) << reply_;
}

TEST_F(StopWithTransactions, a_relayed_transaction_also_gives_way_under_the_next_leader) {
  Swarm swarm = calm_swarm();
  swarm.life.shutdown_delay = milliseconds(200);
  begin_with_table(swarm);
  world->stop(follower_, false, std::nullopt);
  world->run_for(milliseconds(50));
  ASSERT_TRUE(run(follower_, "BEGIN") && run(follower_, "INSERT INTO t(rowid) VALUES(1)"))
      << reply_;
  const std::string relayed = std::exchange(baton_, "null");
  ASSERT_TRUE(exits_within(follower_, seconds(2))) << violation();
  world->ask(leader_, {.method = "POST",
                       .target = "/leader?wait",
                       .headers = {},
                       .body = R"({"id":")" + world->machine(other_).name() + "\"}"});
  ASSERT_TRUE(world->run_until([&] { return world->leader() == other_; }, seconds(2)));
  const TimePoint began = world->now();
  EXPECT_TRUE(run(other_, "INSERT INTO t(rowid) VALUES(2)")) << reply_;
  EXPECT_LT(world->now() - began, seconds(2));
  baton_ = relayed;
  EXPECT_TRUE(run(other_, "COMMIT")) << reply_;
}

TEST_F(StopWithTransactions, a_follower_finishes_a_write_that_waits_behind_another_transaction) {
  begin_with_table();
  ASSERT_TRUE(run(leader_, "BEGIN IMMEDIATE")) << reply_;
  const auto response =
      std::make_shared<api::Response>(api::Response{.status = 0, .headers = {}, .body = ""});
  world->clients().send(follower_,
                        {.method = "POST",
                         .target = "/db/execute",
                         .headers = {},
                         .body = R"j(["INSERT INTO t VALUES(1)"])j"},
                        seconds(30),
                        [response](const Exchange& exchange) { *response = exchange.response; });
  world->run_for(milliseconds(100));
  world->stop(follower_, false, std::nullopt);
  EXPECT_FALSE(exits_within(follower_, seconds(4)));
  ASSERT_TRUE(run(leader_, "COMMIT")) << reply_;
  EXPECT_TRUE(exits_within(follower_, seconds(1))) << violation();
  world->run_for(milliseconds(10));
  EXPECT_TRUE(response->body.contains(R"("rows_affected":1)")) << response->body;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
