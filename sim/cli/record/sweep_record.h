// SweepRecord: which seeds one build has run with one set of options, which of them failed, and the
// sums of their counters. A shard keeps one in order to resume, and merging yields another one.
// Counters are stored by name, so any build can merge the records of another build.
// docs/reference/test-formats.md describes the JSON.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "sim/cli/record/objection_seeds.h"
#include "sim/cli/record/seed_set.h"

namespace lockstep::sim {

struct SweepBuild {
  std::string version;
  std::string commit;
  std::string sqlite;
  std::string program;  // A hash of the executable, because the commit omits uncommitted changes.

  bool operator==(const SweepBuild&) const = default;
};

// The seeds that violated one invariant. Only the lowest is described, to keep the record small.
struct FailureGroup {
  SeedSet seeds;
  std::string details;
  std::string replay;
  // The seeds by Violation::place. A seed without a place is in none of these sets.
  std::map<std::string, SeedSet> places = {};

  // `other` must have a seed.
  void add(const FailureGroup& other);
};

// All text is valid UTF-8.
struct SweepRecord {
  SweepBuild build;
  std::string options;  // The flags that affect a seed's result, with hashes in place of paths.
  SeedRange sweep;      // The seeds of all shards together.
  SeedSet done;         // Exactly these seeds are included in the members below.
  std::map<std::string, FailureGroup> failures;                        // By invariant.
  std::map<std::string, std::map<std::string, std::uint64_t>> counts;  // By table and name.
  std::set<std::string> never_reached;            // As SweepReport::never_reached().
  std::map<std::uint64_t, std::string> warnings;  // As SweepReport::warnings.
  std::uint64_t cpu_time_us = 0;  // Of the seeds in `done`; 0 in a record of 0.7.0 or earlier.
  ObjectionSeeds objections;      // Empty in such a record.

  [[nodiscard]] SeedSet missing() const { return SeedSet(sweep).without(done); }
  [[nodiscard]] SeedSet failed() const;
  // Extends `sweep` so that it includes `range`.
  void widen(SeedRange range);
};

// "0.4.0 (commit ef9564b9, SQLite 3.53.4, program 0123456789abcdef)".
std::string describe(const SweepBuild& build);
// Errc::invalid if the records differ in build or options. The message uses the two names.
Status check_same_sweep(const SweepRecord& one, std::string_view one_name, const SweepRecord& other,
                        std::string_view other_name);

std::string record_json(const SweepRecord& record);
// White space and the order of keys do not matter. The text of an error continues a file's name:
// "is empty".
Result<SweepRecord> parse_record(std::string_view text);

}  // namespace lockstep::sim
