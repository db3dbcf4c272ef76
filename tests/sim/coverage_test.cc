// What a sweep says that it has tried: a fault counts as felt only when a sign of its own was seen,
// and a long sweep without one fails.
#include "sim/run/coverage.h"

#include <gtest/gtest.h>

#include "sim/cli/report.h"

namespace lockstep::sim {
namespace THIS_FILE {

std::uint64_t& of(Signs& signs, Sign sign) {
  return signs[static_cast<std::size_t>(sign)];
}

const FaultCount& of(const FaultCounts& counts, Fault fault) {
  return counts[static_cast<std::size_t>(fault)];
}

TEST(Coverage, fault_without_a_sign_of_its_own_was_not_felt) {
  Swarm swarm = calm_swarm();
  swarm.faults[static_cast<std::size_t>(Fault::pause)] = 1;
  FaultTally tally(swarm);
  Signs signs{};
  tally.struck(Fault::pause, signs);
  ++of(signs, Sign::killed);
  tally.struck(Fault::pause, signs);
  ++of(signs, Sign::held_step);
  const FaultCounts counts = tally.finish(signs);
  EXPECT_EQ(of(counts, Fault::pause).drawn, 1U);
  EXPECT_EQ(of(counts, Fault::pause).struck, 2U);
  EXPECT_EQ(of(counts, Fault::pause).felt, 1U);
  EXPECT_EQ(of(counts, Fault::kill).drawn, 0U);
}

TEST(Coverage, sign_belongs_to_the_last_fault_that_leaves_it) {
  FaultTally tally(calm_swarm());
  Signs signs{};
  tally.struck(Fault::isolate_leader, signs);
  tally.struck(Fault::split, signs);
  ++of(signs, Sign::cut_frame);
  const FaultCounts counts = tally.finish(signs);
  EXPECT_EQ(of(counts, Fault::isolate_leader).felt, 0U);
  EXPECT_EQ(of(counts, Fault::split).felt, 1U);
}

TEST(Coverage, long_sweep_names_what_it_never_tried) {
  SweepReport sum;
  SeedReport seed;
  seed.coverage.faults.fill({.drawn = 1, .struck = 1, .felt = 1});
  seed.coverage.signs.fill(1);
  seed.coverage.refusals.fill(1);
  seed.coverage.judged.fill(1);
  for (std::uint64_t& count : seed.coverage.instruments.defences) count = 1;
  for (Record::Count& count : seed.counts) count.ok = 1;
  seed.coverage.faults[static_cast<std::size_t>(Fault::clog)].felt = 0;
  seed.coverage.judged[Rule("entry timestamp decreased").number()] = 0;
  seed.counts[static_cast<std::size_t>(Act::cas)].ok = 0;
  for (std::uint64_t i = 0; i + 1 < SweepReport::kCoverageSeeds; ++i) sum.add(seed);
  EXPECT_TRUE(sum.missing().empty());
  EXPECT_TRUE(describe(sum, false).contains("\nnote: not reached"));
  sum.add(seed);
  const std::vector<std::string> expected = {"clog", "invariant: entry timestamp decreased", "cas"};
  EXPECT_EQ(sum.missing(), expected);
  EXPECT_TRUE(describe(sum, false).contains("\nerror: the sweep never exercised: clog; "));

  SweepReport fixed_seeds;
  fixed_seeds.requires_coverage = true;
  fixed_seeds.add(seed);
  EXPECT_EQ(fixed_seeds.missing(), expected);
}

TEST(Coverage, rare_defensive_branch_is_reported) {
  Coverage coverage;
  for (std::uint64_t& count : coverage.instruments.defences) count = 10;
  EXPECT_TRUE(coverage.rare_defences(1'000).empty());
  coverage.instruments.defences.front() = 9;
  const std::vector<std::string> rare = coverage.rare_defences(1'000);
  ASSERT_EQ(rare.size(), 1U);
  EXPECT_TRUE(rare.front().contains(" (9): "));
}

TEST(Coverage, report_survives_its_way_from_a_worker) {
  SeedReport report;
  report.coverage.faults[2] = {.drawn = 1, .struck = 5, .felt = 3};
  report.coverage.signs[4] = 7;
  report.coverage.judged[6] = 9;
  report.coverage.allowances[3] = 2;
  report.coverage.errors[1] = {.judged = 8, .objections = 4, .seeds = 1};
  report.causes = "pause n1 at 1.000000";
  const auto back = decode_report(encode(report));
  ASSERT_TRUE(back.has_value());
  EXPECT_EQ(back->coverage.faults[2].felt, 3U);
  EXPECT_EQ(back->coverage.signs, report.coverage.signs);
  EXPECT_EQ(back->coverage.judged, report.coverage.judged);
  EXPECT_EQ(back->coverage.describe_excuses(true), report.coverage.describe_excuses(true));
  EXPECT_EQ(back->causes, report.causes);
}

TEST(Coverage, sweep_names_the_seeds_with_objections_and_passes) {
  SweepReport sum;
  SeedReport seed;
  seed.coverage.errors[0] = {.judged = 5, .objections = 2, .seeds = 1};
  for (seed.seed = 3; seed.seed <= 4; ++seed.seed) sum.add(seed);
  const std::string text = describe(sum, true);
  EXPECT_TRUE(text.contains(" 10          4          2 unavailable\n")) << text;
  EXPECT_TRUE(text.contains("no cause for 'unavailable' in seeds 3..4\n")) << text;
  EXPECT_TRUE(sum.violated.empty());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
