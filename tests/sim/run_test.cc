#include "sim/run/run.h"

#include <gtest/gtest.h>

#include "base/bugs.h"
#include "sim/soak/marathon.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(RunSeed, the_same_seed_gives_the_same_hash) {
  for (const std::uint64_t seed : {3, 4, 5}) {
    const SeedReport first = run_seed(seed, {});
    const SeedReport other = run_seed(seed + 100, {});
    const SeedReport again = run_seed(seed, {});
    EXPECT_EQ(first.hash, again.hash) << "seed " << seed;
    EXPECT_NE(first.hash, other.hash);
    EXPECT_EQ(first.violation.has_value(), false)
        << first.violation->rule << ": " << first.violation->text;
  }
}

TEST(RunSeed, clients_get_something_done) {
  std::uint64_t ok = 0;
  std::uint64_t strikes = 0;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const SeedReport report = run_seed(seed, {});
    for (const auto& count : report.counts) ok += count.ok;
    strikes += report.strikes;
  }
  EXPECT_GT(ok, 200U);
  EXPECT_GT(strikes, 5U);
}

// One bug here, so that the whole chain from node to oracle is seen to work; ci/ sweeps them all.
TEST(RunSeed, an_acknowledgement_before_commit_is_found) {
  switch_bug_on(bug_named("ack_before_commit"));
  bool found = false;
  for (std::uint64_t seed = 1; seed <= 100 && !found; ++seed) {
    found = run_seed(seed, {}).violation.has_value();
  }
  switch_bug_on(Bug::none);
  EXPECT_TRUE(found);
}

TEST(Marathon, lasts_its_hours_and_finds_keys_that_are_forgotten) {
  const SeedReport report = run_marathon(1, 2, {});
  EXPECT_FALSE(report.violation);
  EXPECT_GE(report.virtual_time, std::chrono::hours(2));
  EXPECT_GT(report.coverage.judged[Rule("idempotent request executed twice").number()], 0u);
  switch_bug_on(bug_named("keys_forgotten"));
  const SeedReport with_bug = run_marathon(1, 2, {});
  switch_bug_on(Bug::none);
  ASSERT_TRUE(with_bug.violation);
  EXPECT_EQ(with_bug.violation->rule, "idempotent request executed twice");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
