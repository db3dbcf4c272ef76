// Reports of seeds: their bytes on the pipe between a sweep's processes, their sum, and the lines a
// person reads.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "sim/run/options.h"
#include "sim/run/seed/run.h"

namespace lockstep::sim {

std::string encode(const SeedReport& report);
Result<SeedReport> decode_report(std::string_view bytes);

// "1 fault", "2 faults". The default `plural` is `noun` with an s.
std::string counted(std::uint64_t count, std::string_view noun, std::string_view plural = "");
// Prints them to standard error, below `heading`. Prints nothing if there are none.
void print_warnings(std::string_view heading, const Warnings& warnings);

// Sums over seeds.
struct SweepReport {
  bool tries_all = true;  // marathons do not mean to
  std::uint64_t seeds = 0;
  std::map<std::uint64_t, std::string> violated;  // seeds, with the promise that each broke
  std::uint64_t events = 0;
  std::uint64_t strikes = 0;
  std::uint64_t leaders = 0;
  std::uint64_t entries = 0;
  Coverage coverage;
  Duration virtual_time{};
  std::array<Record::Count, kActs> counts{};
  Staleness staleness;
  std::uint64_t last_hash = 0;  // Of the seed that was added last.
  Warnings warnings;            // Only those that every seed has, each with its longest text.

  void add(const SeedReport& report);
  // What so many seeds should have tried and have not: faults without any effect, rules never
  // judged, workload that never succeeded. Empty after fewer than kCoverageSeeds.
  static constexpr std::uint64_t kCoverageSeeds = 1'000;
  [[nodiscard]] std::vector<std::string> missing() const;
};

// The configuration, the totals, and last "hash " with 16 hexadecimal digits. `stats` adds the
// tables of counters.
std::string describe(const SeedReport& report, bool stats);
std::string describe(const SweepReport& report, bool stats);

}  // namespace lockstep::sim
