// The oracles for locking transactions find a repeat that keeps its old keys or its old clock.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "base/bugs.h"
#include "sim/clients/drills/drills.h"
#include "sim/run/run.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace THIS_FILE {

// The first rule that `bug` violates in the seeds with Hrana clients, or "". Concurrent mode has
// locking transactions too.
std::string first_locking_violation(Bug bug) {
  std::string rule;
  switch_bug_on(bug);
  for (std::uint64_t seed = 1, left = 60; left > 0 && rule.empty(); ++seed) {
    const Swarm swarm = draw_sweep_swarm(seed);
    if (!swarm.hrana_clients) continue;
    --left;
    if (const auto violation = run_seed(seed, {}).violation) rule = violation->rule;
  }
  switch_bug_on(Bug::none);
  return rule;
}

TEST(LockingOracles, find_a_repeat_with_old_keys) {
  // Which comparison with plain SQLite fails first depends on the workloads of the seed.
  const std::string rule = first_locking_violation(bug_named("locking_repeat_keeps_keys"));
  EXPECT_TRUE(rule.contains("from plain SQLite")) << rule;
}

TEST(LockingOracles, find_a_repeat_with_the_old_clock) {
  // The oracle of the program families finds a commit whose time precedes that of an earlier one.
  EXPECT_EQ(first_locking_violation(bug_named("locking_repeat_keeps_clock")),
            "transaction differs from plain SQLite");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
