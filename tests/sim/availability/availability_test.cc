// The oracles of availability and resources find their injected bugs, and the leaks that they have
// found stay fixed.
#include "sim/world/availability.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bugs.h"
#include "sim/clients/drills/drills.h"
#include "sim/run/run.h"
#include "sql/image.h"
#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using SeedFilter = bool (*)(const Swarm&);

bool in_any_mode(const Swarm& /*swarm*/) {
  return true;
}

bool in_default_mode(const Swarm& swarm) {
  return !swarm.concurrent_transactions;
}

bool has_concurrent_applications(const Swarm& swarm) {
  return swarm.concurrent_transactions && swarm.applications > 0;
}

// The first rule that `bug` violates in the first `seeds` seeds of this kind, or "".
std::string first_violation(Disturbed disturbed, Bug bug, SeedFilter accepts = in_any_mode,
                            int seeds = 20) {
  std::string rule;
  switch_bug_on(bug);
  for (std::uint64_t seed = 1; seeds > 0 && rule.empty(); ++seed) {
    const Swarm swarm = draw_sweep_swarm(seed);
    if (swarm.disturbed != disturbed || !accepts(swarm)) continue;
    --seeds;
    if (const auto violation = run_seed(seed, {}).violation) rule = violation->rule;
  }
  switch_bug_on(Bug::none);
  return rule;
}

TEST(Availability, seeds_of_every_kind_pass) {
  using enum Disturbed;
  for (const Disturbed disturbed : {nothing, follower, client, leader, rolling_restart}) {
    EXPECT_EQ(first_violation(disturbed, Bug::none, in_default_mode, 1), "");
    const SeedFilter is_concurrent = [](const Swarm& swarm) { return !in_default_mode(swarm); };
    EXPECT_EQ(first_violation(disturbed, Bug::none, is_concurrent, 1), "");
  }
}

TEST(Availability, healthy_seeds_find_needless_elections_and_unbounded_growth) {
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("heartbeats_starved")),
            "election without a cause");
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("wal_never_restarts")),
            "WAL exceeds its limit");
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("log_never_compacted")),
            "Raft log not compacted");
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("temp_files_leak")),
            "resource not released");
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("memory_not_returned")),
            "resource not released");
}

TEST(Availability, one_faulty_client_or_follower_must_not_block_the_others) {
  EXPECT_EQ(first_violation(Disturbed::client, bug_named("idle_transaction_kept"), in_default_mode),
            "transaction delayed other writes");
  EXPECT_EQ(first_violation(Disturbed::client, bug_named("waiters_each_time_out"), in_default_mode),
            "transaction delayed other writes");
  EXPECT_EQ(
      first_violation(Disturbed::follower, bug_named("dead_owner_keeps_writer"), in_default_mode),
      "transaction delayed other writes");
  // Which of the two rules names the delay depends on who had the writer meanwhile.
  EXPECT_TRUE(
      first_violation(Disturbed::follower, bug_named("slow_follower_blocks")).contains("delayed"));
}

TEST(Availability, a_failover_must_not_fail_a_transaction) {
  EXPECT_EQ(first_violation(Disturbed::leader, bug_named("takeover_admits_early")),
            "transaction failed without a conflict");
  EXPECT_EQ(first_violation(Disturbed::leader, bug_named("repeat_draws_new_rowids"),
                            has_concurrent_applications),
            "transaction failed without a conflict");
}

// The bug can also leave the writer held, and some seeds report that delay first.
TEST(Availability, a_rolling_restart_must_not_fail_a_request) {
  bool is_reported = false;
  switch_bug_on(bug_named("stop_ends_transactions"));
  for (std::uint64_t seed = 1; seed <= 500 && !is_reported; ++seed) {
    if (draw_sweep_swarm(seed).disturbed != Disturbed::rolling_restart) continue;
    const auto violation = run_seed(seed, {}).violation;
    is_reported = violation && violation->rule == "planned stop failed a request";
  }
  switch_bug_on(Bug::none);
  EXPECT_TRUE(is_reported);
}

TEST(Availability, concurrent_transactions_must_neither_block_writes_nor_conflict_on_keys) {
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("concurrent_keeps_writer"),
                            has_concurrent_applications),
            "transaction delayed other writes");
  EXPECT_EQ(first_violation(Disturbed::nothing, bug_named("keys_not_reserved"),
                            has_concurrent_applications),
            "transaction failed without a conflict");
}

class IdleNode : public Drama {
 protected:
  [[nodiscard]] node::NodeStatus status() { return world->machine(0).node().status(); }
  static api::Request post(const char* target, const char* body) {
    return {.method = "POST", .target = target, .headers = {}, .body = body};
  }
};

TEST_F(IdleNode, releases_the_temporary_file_of_a_write_that_fits_into_one_entry) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 1;
  swarm.node.database.overlay_pages = 3;
  begin(swarm, 1);
  ASSERT_TRUE(world->ask(
      0, post("/db/execute", R"j(["INSERT INTO noise(p) VALUES(randomblob(40000))"])j")));
  world->run_for(seconds(1));
  EXPECT_GT(status().temp_bytes_most, 0U);
  EXPECT_EQ(status().temp_bytes, 0U);
}

TEST_F(IdleNode, keeps_the_wal_below_its_limit_after_a_reader_has_delayed_a_checkpoint) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 1;
  swarm.node.wal_bytes_max = 256U << 10U;
  swarm.node.checkpoint_wal_bytes = 100U << 10U;
  swarm.lanes.pauses_per_1k = 1;
  swarm.node.database.part_bytes = swarm.node.database.whole_bytes = swarm.answer_piece_bytes = 1;
  begin(swarm, 1);
  api::Request stalled = post("/db/query", R"(["SELECT * FROM bank"])");
  stalled.headers.emplace_back("x-stalls", "");
  world->clients().send(0, stalled, seconds(10), [](const Exchange&) {});
  world->run_for(seconds(2));
  std::int64_t value = 1;
  for (; status().wal_bytes < (230U << 10U) && value < 200; value += 2)
    ASSERT_TRUE(write(0, 1, value));
  ASSERT_LT(value, 200);
  world->run_for(seconds(10));
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(write(0, 1, value += 2));
    world->run_for(milliseconds(100));
    EXPECT_LT(status().wal_bytes, swarm.node.wal_bytes_max);
  }
}

class StagedSnapshot : public StorageDrama {
 protected:
  bool has_staged_file(std::size_t machine) {
    return world->machine(machine).disk().contents(sql::kStagedMain).has_value();
  }
};

TEST_F(StagedSnapshot, is_removed_by_a_node_that_has_caught_up_without_it) {
  begin(3);
  const std::size_t machine = follower();
  world->crash(machine, {}, std::nullopt);
  world->machine(machine).disk().put(sql::kStagedMain, std::string(8'192, 'x'));
  world->start_machine(machine);
  world->run_for(seconds(15));
  EXPECT_FALSE(has_staged_file(machine));
  EXPECT_EQ(violation(), "");
}

TEST_F(StagedSnapshot, is_kept_while_its_transfer_is_interrupted) {
  begin(3);
  const std::size_t lagging = follower();
  world->crash(lagging, {}, std::nullopt);
  write_many(*world->leader(), 50);
  snapshot_everywhere();
  world->start_machine(lagging);
  ASSERT_TRUE(world->run_until([&] { return has_staged_file(lagging); }, seconds(5)));
  world->network().split(std::uint64_t{1} << lagging);
  world->run_for(seconds(60));
  EXPECT_TRUE(has_staged_file(lagging));
  world->heal();
  EXPECT_TRUE(converge(*world, seconds(20))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
