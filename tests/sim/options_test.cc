// The command line of lockstep-sim: what is accepted, and what is bad usage.
#include "sim/cli/options.h"

#include <gtest/gtest.h>

#include <tuple>
#include <utility>

#include "sim/cli/report.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(SimOptions, reads_seeds_and_ranges) {
  const auto one = parse_sim_options({"--seed", "42"});
  ASSERT_TRUE(one);
  EXPECT_TRUE(one->single);
  EXPECT_EQ(one->first_seed, 42U);
  const auto many = parse_sim_options({"--seeds=1..1000", "--jobs", "2", "--twice"});
  ASSERT_TRUE(many);
  EXPECT_EQ(many->first_seed, 1U);
  EXPECT_EQ(many->last_seed, 1000U);
  EXPECT_EQ(many->jobs, 2U);
  EXPECT_TRUE(many->twice);
}

TEST(SimOptions, shards_take_each_seed_once) {
  std::uint64_t next = 5;
  for (int shard = 0; shard < 4; ++shard) {
    const auto part = parse_sim_options({"--shard", std::to_string(shard) + "/4", "--seeds=5..14"});
    ASSERT_TRUE(part);
    EXPECT_EQ(part->first_seed, next);
    next = part->last_seed + 1;
  }
  EXPECT_EQ(next, 15U);
}

TEST(SimOptions, refuses_what_it_does_not_know) {
  for (const std::vector<std::string>& bad : std::vector<std::vector<std::string>>{
           {},
           {"--seed"},
           {"--seed", "x"},
           {"--seeds", "9..1"},
           {"--seeds", "1..2x"},
           {"--bug", "no_such_bug", "--seed", "1"},
           {"--jobs", "0", "--seed", "1"},
           {"--frob"},
           {"--seeds", "1..2", "--trace", "-"},
           {"--seeds", "1..2", "--at", "1"},
           {"--seed", "1", "--kind", "disk"},
           {"--seed", "1", "--trace", "-", "--kind", "disk,disc"},
           {"--seed", "1", "--trace", "-", "--trace-format", "xml"},
           {"--seed", "1", "--trace", "-", "--from", "2", "--to", "1.5"},
           {"--seed", "1", "--trace", "-", "--json"},
           {"--seed", "1", "--at", "-1"},
           {"--seed", "1", "--at", "1.2.3"},
           {"--seed", "1", "--at", "99999999999999999999"},
           {"--seed", "1", "--at", "1", "--sql", "SELECT 1"},
           {"--seed", "1", "--junit="},
           {"--seed", "1", "--failures="},
           {"--seed", "1", "--json", "--porcupine"},
           {"--seed", "1", "--junit", "a", "--write-scenario", "b"},
           {"--seeds", "1..2", "--verbose"},
           {"--seeds", "1..2", "--duration", "10"},
           {"--seeds", "1..2", "--duration", "0"},
           {"--seeds", "1..2", "--record", "a", "--junit", "a"},
           {"--seeds", "1..2", "--record", "a", "--shrink"},
           {"--seeds", "1..2", "--require-coverage", "--soak", "1"},
           {"--seed", "1", "--record", "a"},
           {"--seeds", "1..9", "--shard", "4/4"},
           {"--seeds", "1..9", "--story", ""},
           {"--seeds", "1..9", "--story", "a", "--find-story", "b"},
           {"--seeds", "1..9", "--shard", "4"},
           {"--seeds", "1..2", "--shard", "0/4", "--shard", "3/4"},
       }) {
    EXPECT_FALSE(parse_sim_options(bad));
  }
}

TEST(SimOptions, the_replay_command_parses_to_the_same_run) {
  const auto options = parse_sim_options({"--seeds", "1..9", "--bug", "forward_retried"});
  ASSERT_TRUE(options);
  EXPECT_EQ(replay_command(*options, 7), "lockstep-sim --seed 7 --bug forward_retried");
  EXPECT_EQ(replay_command(parse_sim_options({"--seed=1", "--limit=600"}).value(), 1),
            "lockstep-sim --seed 1 --limit 600");
}

TEST(SimOptions, old_flag_names_mean_the_same_and_stay_in_the_help) {
  for (const auto& [current, old] :
       {std::pair("--scenario", "--story"), std::pair("--write-scenario", "--write-story"),
        std::pair("--find-scenario", "--find-story"), std::pair("--soak", "--marathon")}) {
    const auto a = parse_sim_options({"--seed", "1", current, "7"});
    const auto b = parse_sim_options({"--seed", "1", std::string(old) + "=7"});
    ASSERT_TRUE(a && b) << current;
    EXPECT_TRUE(a->story_file == "7" || a->found_story_file == "7" || a->hours == 7) << current;
    EXPECT_EQ(std::tie(a->story_file, a->found_story_file, a->draws_stories, a->hours),
              std::tie(b->story_file, b->found_story_file, b->draws_stories, b->hours))
        << current;
    EXPECT_TRUE(sim_usage().contains(current) && sim_usage().contains(old)) << current;
  }
}

TEST(SeedReport, survives_the_pipe) {
  SeedReport report;
  report.seed = 5;
  report.hash = 0x0123456789abcdef;
  report.counts[2] = {.ok = 1, .failed = 2, .unknown = 3};
  report.staleness.stale[1] = 9;
  report.violation = Violation{.rule = "rule", .text = "text", .when = TimePoint{} + seconds(3)};
  const auto back = decode_report(encode(report));
  ASSERT_TRUE(back);
  EXPECT_EQ(encode(*back), encode(report));
  EXPECT_EQ(back->violation->rule, "rule");
  EXPECT_TRUE(describe(*back, false).ends_with("hash 0123456789abcdef\n"));
}

TEST(SweepReport, keeps_the_smallest_violated_seed_and_warns_without_teeth) {
  SweepReport sum;
  for (std::uint64_t seed = 200; seed > 0; --seed) {
    SeedReport report;
    report.seed = seed;
    if (seed == 17 || seed == 90) report.violation = Violation{.rule = "r", .text = "t"};
    sum.add(report);
  }
  EXPECT_EQ(sum.violated.size(), 2U);
  EXPECT_EQ(sum.violated.begin()->first, 17U);
  EXPECT_NE(describe(sum, false).find("failing seeds:\n  seed 17: r\n  seed 90: r\n"),
            std::string::npos);
  EXPECT_NE(describe(sum, false).find("warning: no stale read"), std::string::npos);
}

TEST(SimSettings, rates_are_printed_as_percentages) {
  Swarm swarm = calm_swarm();
  swarm.network.loss_per_10k = 1250;
  swarm.network.double_per_10k = 1;
  swarm.network.straggler_per_10k = 0;
  swarm.lanes.pauses_per_1k = 30;
  const std::string text = describe(swarm);
  EXPECT_TRUE(text.contains("messages 12.5% lost, 0.01% duplicated, 0% late")) << text;
  EXPECT_TRUE(text.contains(" 3% of disk operations")) << text;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
