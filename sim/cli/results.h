// The results of a sweep in the formats that CI systems read: one JSON document, and JUnit XML.
// Both are well-formed whatever bytes a violation's text holds. docs/testing/ci.md describes them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/cli/options.h"
#include "sim/cli/report.h"

namespace lockstep::sim {

// A seed that violated an invariant, crashed or timed out.
struct FailedSeed {
  Violation violation;
  std::uint64_t hash = 0;
  std::string settings;
  std::string report;          // The text that `--seed` prints for it.
  std::string file;            // Where --failures saved the report; empty without that flag.
  std::string plan_file = {};  // Where it saved the plan; also empty if the run has none.
  // It failed before the sweep resumed, so its time, hash and settings are not known.
  bool is_from_record = false;
  std::string test = {};  // The application's test that failed, if its runner named one.
};

struct SweepResults {
  SweepReport totals;
  std::vector<std::uint64_t> passed;  // In the order of completion; filled only for --junit.
  std::map<std::uint64_t, FailedSeed> failed;
  std::vector<std::string> unexercised;    // Coverage gaps that fail the sweep.
  std::vector<std::string> never_reached;  // All coverage gaps, from kCoverageNoteSeeds on.
  std::optional<SeedSet> not_run;          // With --duration or --record, or after a signal.
  std::string divergence;                  // For a replay, the result of compare_with_recording().

  [[nodiscard]] bool ok() const { return failed.empty() && unexercised.empty(); }
};

std::string results_json(const SweepResults& results, const SimOptions& options);
// One test case for each seed that ran, in ascending order, and one for coverage gaps if any.
std::string results_junit(const SweepResults& results, const SimOptions& options);

}  // namespace lockstep::sim
