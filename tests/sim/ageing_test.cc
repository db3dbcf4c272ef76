#include "sim/soak/ageing.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bugs.h"
#include "sim/cli/options.h"
#include "sim/soak/aged_cluster.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::uint64_t kKeysSeed = 5;
constexpr std::uint64_t kFeedSeed = 4;

// Returns the violation as "rule: details", or "none".
std::string age_with(Bug bug, std::uint64_t seed, unsigned days) {
  switch_bug_on(bug);
  const SeedReport report = run_ageing(seed, days, {});
  switch_bug_on(Bug::none);
  return report.violation ? report.violation->rule + ": " + report.violation->text : "none";
}

void expect_found(Bug bug, std::uint64_t seed, const std::string& rule, const std::string& detail) {
  const std::string violation = age_with(bug, seed, 4);
  EXPECT_TRUE(violation.starts_with(rule) && violation.contains(detail)) << violation;
}

TEST(Ageing, finds_keys_that_never_expire) {
  EXPECT_EQ(age_with(Bug::none, kKeysSeed, 4), "none");
  expect_found(bug_named("keys_never_expire"), kKeysSeed, "data kept beyond", "idempotency keys");
}

TEST(Ageing, finds_changes_that_never_expire) {
  expect_found(bug_named("feed_never_expires"), kFeedSeed, "data kept beyond", "change log");
}

TEST(Ageing, finds_changes_that_expire_early) {
  expect_found(bug_named("feed_expires_early"), kFeedSeed, "data deleted before", "change log");
}

TEST(Ageing, finds_an_archive_that_is_never_pruned) {
  expect_found(bug_named("archive_never_pruned"), kFeedSeed, "data kept beyond", "archive");
}

TEST(Ageing, skipped_time_fires_long_timers_and_starts_no_election) {
  AgeProfile profile;
  profile.optimize_interval = std::chrono::hours(24);
  AgedCluster cluster(1, profile, nullptr);
  cluster.world.start();
  ASSERT_TRUE(cluster.settle());
  const node::Node& leader = cluster.world.machine(cluster.leader()).node();
  const Term term = leader.core().term();
  cluster.idle(std::chrono::hours(25));
  for (std::size_t i = 0; i < cluster.world.size(); ++i)
    EXPECT_EQ(cluster.world.machine(i).node().core().term(), term);
  EXPECT_GE(leader.status().scrub.passes, 1U);
  const Duration ran_at = cluster.last_run(AgedCluster::optimize).time_since_epoch();
  EXPECT_GE(ran_at, std::chrono::hours(24));
  EXPECT_LE(ran_at, std::chrono::hours(24) + IdleSkipper::kStrideMax + seconds(1));
  // The heartbeats alone would be millions of events.
  EXPECT_LT(cluster.world.queue().events_run(), 200'000U);
}

TEST(Ageing, a_node_that_missed_one_maintenance_run_makes_the_next_as_the_leader) {
  using std::chrono::hours;
  AgeProfile profile;
  profile.optimize_interval = hours(24);
  AgedCluster cluster(1, profile, nullptr);
  World& world = cluster.world;
  world.start();
  ASSERT_TRUE(cluster.settle());
  cluster.idle(hours(25));
  const std::size_t returning = (cluster.leader() + 1) % world.size();
  world.crash(returning, {}, std::nullopt);
  constexpr std::int64_t kDayMs = 86'400'000;
  const TimePoint midnight =
      cluster.time_of({(cluster.wall_at(world.now()).unix_ms / kDayMs + 3) * kDayMs});
  cluster.idle(midnight - hours(2) - world.now());
  world.start_machine(returning);
  ASSERT_TRUE(cluster.settle());
  cluster.idle(hours(1));
  world.machine(cluster.leader()).as_step([&world, returning](node::Node& node) {
    node.transfer_leadership(NodeId{world.machine(returning).name()}, [](const Status&) {});
  });
  ASSERT_TRUE(cluster.settle());
  ASSERT_EQ(cluster.leader(), returning);
  cluster.idle(hours(2));
  EXPECT_GE(cluster.last_run(AgedCluster::optimize), midnight);
}

TEST(Ageing, has_a_replay_command_and_excludes_other_modes) {
  const auto options = parse_sim_options({"--seeds", "1..20", "--age", "21"});
  ASSERT_TRUE(options);
  EXPECT_EQ(replay_command(*options, 7), "lockstep-sim --seed 7 --age 21");
  EXPECT_FALSE(parse_sim_options({"--seed", "1", "--age", "21", "--soak", "2"}));
  EXPECT_FALSE(parse_sim_options({"--seed", "1", "--age", "21", "--shrink"}));
  EXPECT_FALSE(parse_sim_options({"--seed", "1", "--age", "3651"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
