// The records of sweeps: their sets of seeds, their JSON, and merging.
#include "sim/cli/record/sweep_record.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "base/rng.h"
#include "sim/cli/merge_command.h"
#include "sim/cli/recorded_sweep.h"
#include "sim/cli/sweep.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Words = std::vector<std::string>;

NamedRecord shard(std::uint64_t first, std::uint64_t last) {
  SweepRecord record;
  record.build = {.version = "1.0", .commit = "abc", .sqlite = "3.50.0", .program = "01"};
  record.sweep = {1, 50};
  record.done.add(SeedRange{first, last});
  record.counts["totals"]["events"] = first;
  record.failures["no progress"] = {SeedSet({last, last}), std::to_string(last), "replay"};
  record.never_reached = {"always", std::to_string(first)};
  record.warnings = {{3, std::string(first, 'w')}, {first + 100, "only here"}};
  return {std::to_string(first) + ".json", record};
}

std::string merge_error(const NamedRecord& one, const NamedRecord& other) {
  const auto merged = merge_records(std::vector{one, other});
  return merged ? "" : merged.error().text;
}

TEST(SeedSet, agrees_with_a_plain_set_at_both_ends_of_the_numbers) {
  for (const std::uint64_t base : {std::uint64_t{0}, UINT64_MAX - 29}) {
    Rng rng(base);
    SeedSet ranges;
    std::set<std::uint64_t> plain;
    for (int step = 0; step < 2000; ++step) {
      const std::uint64_t first = rng.below(30);
      const std::uint64_t last = std::min<std::uint64_t>(first + rng.below(6), 29);
      const SeedRange range{base + first, base + last};
      step % 2 == 0 ? ranges.add(range) : ranges.remove(range);
      for (std::uint64_t at = first; at <= last; ++at)
        step % 2 == 0 ? (void)plain.insert(base + at) : (void)plain.erase(base + at);
      ASSERT_EQ(ranges.seeds(), std::vector(plain.begin(), plain.end()));
      ASSERT_EQ(ranges.count(), plain.size());
      ASSERT_EQ(std::ssize(ranges.words()), std::ranges::count_if(plain, [&](std::uint64_t seed) {
                  return !plain.contains(seed - 1);
                }));
    }
  }
}

TEST(SweepRecord, keeps_the_lowest_seeds_with_objections_outside_its_checksum) {
  NamedRecord high = shard(91, 300);
  NamedRecord low = shard(1, 90);
  const std::string plain = record_json(low.record);
  high.record.objections.add("busy", high.record.done);
  low.record.objections.add("busy", SeedSet({7, 7}));
  const std::string json = record_json(low.record);
  EXPECT_TRUE(json.ends_with(plain.substr(plain.find("\"checksum\""))));
  low.record = parse_record(json).value();
  const SweepRecord merged = merge_records(std::vector{high, low}).value();
  EXPECT_EQ(merged.objections.by_error().at("busy").words(), (Words{"7", "91..189"}));
}

TEST(SweepRecord, finished_seeds_stay_few_ranges_although_workers_differ_in_speed) {
  SimOptions options;
  options.jobs = 3;
  options.run_instead = [](std::uint64_t seed, const RunOptions&) {
    SeedReport report;
    if (seed % 3 == 0) report.swarm.assign(200'000, 'x');  // This takes several reads.
    return report;
  };
  const SeedSet skipped({100, 199});
  const SeedSet wanted = SeedSet({1, 500}).without(skipped);
  SeedSet done = skipped;
  std::uint64_t reports = 0;
  run_sweep(options, wanted, [&](const SeedReport& report) {
    done.add(SeedRange{report.seed, report.seed});
    ++reports;
    EXPECT_FALSE(report.violation);
    EXPECT_LE(done.words().size(), options.jobs + 2) << done.text();
    return true;
  });
  EXPECT_EQ(done.text(), "1..500");
  EXPECT_EQ(reports, 400U);
}

TEST(SweepRecord, every_counter_of_coverage_survives) {
  Encoder numbers;
  for (std::uint64_t i = 1; i <= sizeof(Coverage); ++i) numbers.u64(i);
  Decoder in(numbers.view());
  SeedReport seed;
  seed.seed = 1;
  seed.coverage = decode_coverage(in);
  seed.virtual_time = std::chrono::years(200);
  seed.counts[1] = {.ok = 1, .failed = 2, .unknown = 3};
  seed.staleness.stale = {4, 5, 6, 7};
  SweepReport totals;
  totals.add(seed);
  totals.add(seed);
  SweepRecord record;
  record.done.add(SeedRange{1, 2});
  store_totals(totals, record);
  SweepReport restored;
  restore_totals(parse_record(record_json(record)).value(), restored);
  EXPECT_EQ(describe(restored, true), describe(totals, true));
  EXPECT_EQ(restored.virtual_time / std::chrono::years(1), 400);
}

TEST(SweepRecord, no_two_conditions_share_a_name) {
  const auto names = SweepReport().never_reached();
  EXPECT_EQ(std::set(names.begin(), names.end()).size(), names.size());
}

TEST(SweepRecord, format_1_still_reads) {
  const auto record = parse_record(R"({"lockstep_sweep_record": 1, "version": "1.0",
    "commit": "abc", "sqlite": "3.50.0", "program": "01", "options": "", "sweep": "1..50",
    "seeds_run": 9, "seeds_failed": 1, "done": ["2..10"], "missing": ["1", "11..50"],
    "failures": [{"invariant": "no progress", "seeds": ["10"], "details": "10", "replay": "replay"}],
    "never_reached": ["2", "always"], "warnings": {"3": "ww", "102": "only here"},
    "counts": {"totals": {"events": 2}}, "checksum": "335735b688d8869b"})");
  ASSERT_TRUE(record) << record.error().text;
  EXPECT_EQ(record_json(*record), record_json(shard(2, 10).record));
}

TEST(SweepRecord, places_and_cpu_time_leave_the_checksum_as_release_0_7_0_computes_it) {
  SweepRecord record = shard(2, 10).record;
  record.cpu_time_us = 7;
  record.failures.at("no progress").places["sim/a.cc:1"] = SeedSet({10, 10});
  const std::string text = record_json(record);
  EXPECT_TRUE(text.contains(R"("checksum": "335735b688d8869b")")) << text;
  const SweepRecord parsed = parse_record(text).value();
  EXPECT_EQ(parsed.cpu_time_us, 7U);
  EXPECT_EQ(parsed.failures.at("no progress").places.at("sim/a.cc:1").text(), "10");
}

TEST(MergeRecords, keeps_the_places_of_one_invariant_apart) {
  std::vector parts = {shard(1, 10), shard(11, 20), shard(31, 40)};
  for (NamedRecord& part : parts) {
    FailureGroup& group = part.record.failures.at("no progress");
    group.places[group.seeds.lowest() == 20 ? "sim/b.cc:2" : "sim/a.cc:1"] = group.seeds;
  }
  const auto places = merge_records(parts).value().failures.at("no progress").places;
  ASSERT_EQ(places.size(), 2U);
  EXPECT_EQ(places.at("sim/a.cc:1").text(), "10, 40");
  EXPECT_EQ(places.at("sim/b.cc:2").text(), "20");
}

TEST(SweepRecord, damage_is_refused_or_changes_nothing) {
  const std::string text = record_json(shard(2, 10).record);
  for (std::size_t at = 0; at + 1 < text.size(); ++at) {
    EXPECT_FALSE(parse_record(text.substr(0, at))) << at;
    for (const int bit : {1, 16, 128}) {
      std::string damaged = text;
      damaged[at] = static_cast<char>(damaged[at] ^ bit);
      const auto record = parse_record(damaged);
      EXPECT_TRUE(!record || record_json(*record) == text) << damaged;
    }
  }
}

TEST(MergeRecords, order_and_grouping_do_not_matter) {
  std::vector parts = {shard(1, 10), shard(11, 20), shard(31, 40)};
  const SweepRecord merged = merge_records(parts).value();
  EXPECT_EQ(merged.missing().words(), (Words{"21..30", "41..50"}));
  EXPECT_EQ(merged.counts.at("totals").at("events"), 43U);
  EXPECT_EQ(merged.failed().text(), "10, 20, 40");
  EXPECT_EQ(merged.failures.at("no progress").details, "10");
  EXPECT_EQ(merged.never_reached, std::set<std::string>{"always"});
  EXPECT_EQ(merged.warnings, (Warnings{{3, std::string(31, 'w')}}));
  while (std::ranges::next_permutation(parts, {}, &NamedRecord::name).found) {
    EXPECT_EQ(record_json(merge_records(parts).value()), record_json(merged));
    const NamedRecord two{"two", merge_records(std::span(parts).last(2)).value()};
    EXPECT_EQ(record_json(merge_records(std::vector{two, parts[0]}).value()), record_json(merged));
  }
}

TEST(MergeRecords, the_seeds_between_two_sweeps_are_missing) {
  NamedRecord later = shard(71, 80);
  later.record.sweep = {71, 80};
  EXPECT_EQ(merge_records(std::vector{later, shard(1, 50)}).value().missing().text(), "51..70");
}

TEST(MergeRecords, refuses_shared_seeds_and_other_builds_or_options) {
  EXPECT_TRUE(merge_error(shard(1, 10), shard(9, 20))
                  .starts_with("1.json and 9.json both have the seeds 9..10"));
  NamedRecord other = shard(11, 20);
  other.record.options = "--twice";
  EXPECT_TRUE(merge_error(shard(1, 10), other)
                  .contains("1.json has the defaults, but 11.json has --twice"));
  other.record.build.commit = "def";
  EXPECT_TRUE(merge_error(shard(1, 10), other).contains("but 11.json has 1.0 (commit def"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
