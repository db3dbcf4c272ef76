// Reports of seeds: their bytes on the pipe between a sweep's processes, their sum, and the lines a
// person reads.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sim/cli/options.h"
#include "sim/cli/record/objection_seeds.h"
#include "sim/run/run.h"

namespace lockstep::sim {

std::string encode(const SeedReport& report);
Result<SeedReport> decode_report(std::string_view bytes);

// "1 fault", "2 faults". The default `plural` is `noun` with an s.
std::string counted(std::uint64_t count, std::string_view noun, std::string_view plural = "");
// Prints them to standard error, below `heading`. Prints nothing if there are none.
void print_warnings(std::string_view heading, const Warnings& warnings);
// The warnings that both have, each with its longer text. The order of the two does not matter.
Warnings common_warnings(const Warnings& some, const Warnings& others);

// Sums over seeds.
struct SweepReport {
  bool tries_all = true;  // marathons do not mean to
  bool requires_coverage = false;
  std::uint64_t seeds = 0;
  std::map<std::uint64_t, std::string> violated;  // seeds, with the promise that each broke
  std::uint64_t events = 0;
  std::uint64_t strikes = 0;
  std::uint64_t leaders = 0;
  std::uint64_t entries = 0;
  Coverage coverage;
  ObjectionSeeds objections;
  std::chrono::microseconds virtual_time{};  // Nanoseconds would overflow after 292 years.
  std::array<Record::Count, kActs> counts{};
  Staleness staleness;
  std::uint64_t last_hash = 0;  // Of the seed that was added last.
  Warnings warnings;            // Only those that every seed has, each with its longest text.

  void add(const SeedReport& report);
  // For a workload file: whether its transactions ran, and none of them ever succeeded.
  [[nodiscard]] bool has_only_failed_transactions() const;
  // Faults without any effect, conditions never reached, invariants never checked, and operations
  // that never succeeded. Empty unless `tries_all`.
  [[nodiscard]] std::vector<std::string> never_reached() const;
  // Those of them that fail the sweep: none, unless it `requires_coverage` or has kCoverageSeeds.
  [[nodiscard]] std::vector<std::string> missing() const;

  // A condition that arises in one seed of 1,000 is absent from a third of all sweeps of 1,000
  // seeds, but from only 2 in a billion sweeps of this length.
  static constexpr std::uint64_t kCoverageSeeds = 20'000;
  // A sweep of this length lists what it never reached, without failing.
  static constexpr std::uint64_t kCoverageNoteSeeds = 1'000;
};

// The first line of describe(): the numbers of seeds and failures, and the totals.
std::string summary_line(const SweepReport& report);
// A note for each kind of error to which the ledger of causes has objected, with its lowest seeds.
std::string objection_lines(const ObjectionSeeds& objections);
// A line that lists what a sweep never exercised, as an error or a note. Empty without names.
std::string coverage_line(const std::vector<std::string>& names, bool is_error);

// The configuration, the totals, and last "hash " with 16 hexadecimal digits. `stats` adds the
// tables of counters.
std::string describe(const SeedReport& report, bool stats);
std::string describe(const SweepReport& report, bool stats);

}  // namespace lockstep::sim
