// The injected bugs that cause a needless error. The ledger of causes must find each of them in
// 1,000 seeds, if the row for that kind of error lets it decide.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bugs.h"
#include "sim/features/causes/error_judge.h"
#include "sim/run/run.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::uint64_t kSeeds = 1'000;

std::optional<Violation> run_with_deciding_row(std::uint64_t seed, ErrorKind kind, Bug bug) {
  const auto let_decide = [kind](World& world) {
    world.part<ErrorJudge>().row(kind).role = ErrorRow::Role::decides;
  };
  switch_bug_on(bug);
  const SeedReport report = run_seed(seed, {.watch = let_decide});
  switch_bug_on(Bug::none);
  return report.violation;
}

void expect_objection(Bug bug, ErrorKind kind, std::string_view text) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const std::optional<Violation> violation = run_with_deciding_row(seed, kind, bug);
    if (!violation || violation->rule != "error without a cause") continue;
    EXPECT_TRUE(violation->text.contains(text)) << "seed " << seed << ": " << violation->text;
    EXPECT_FALSE(run_with_deciding_row(seed, kind, Bug::none).has_value()) << "seed " << seed;
    return;
  }
  ADD_FAILURE() << "the ledger has found a cause for each error";
}

TEST(CauseBugs, a_stream_that_is_lost_without_a_fault_has_no_cause) {
  expect_objection(bug_named("stream_evicted_below_limit"), ErrorKind::lost_stream, "stream");
}

TEST(CauseBugs, a_needless_refusal_has_no_cause) {
  expect_objection(bug_named("forwarding_node_refuses_streams"), ErrorKind::unavailable,
                   "not leader");
}

TEST(CauseBugs, a_full_disk_long_after_space_was_freed_has_no_cause) {
  expect_objection(bug_named("full_disk_not_measured_again"), ErrorKind::disk_full, "disk is full");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
