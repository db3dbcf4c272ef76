// Coverage: what a run, or a sweep, has tried: faults, rare places, and the rules that were judged.
// A long sweep in which one of them never came up proves nothing about it, and fails.
#pragma once

#include <string>
#include <vector>

#include "base/codec.h"
#include "sim/faults/fault_tally.h"
#include "sim/machine/disk/disk.h"
#include "sim/machine/signs.h"
#include "sim/machine/util/exclusion_counts.h"
#include "sim/oracles/violation.h"
#include "sim/run/workloads.h"
#include "sim/world/instruments/error_counts.h"
#include "sim/world/instruments/run_instruments.h"

namespace lockstep::sim {

struct Coverage {
  FaultCounts faults{};
  Signs signs{};
  Refusals refusals{};  // of all disks
  Judged judged{};
  InstrumentCounts instruments;
  // The seeds that ran each of workload_names().
  std::vector<std::uint64_t> workloads = std::vector<std::uint64_t>(workload_names().size());
  // The uses of each of exclusion_names().
  std::vector<std::uint64_t> allowances = std::vector<std::uint64_t>(exclusion_names().size());
  ErrorCounts errors = ErrorCounts(error_names().size());

  void add(const Coverage& other);
  // A table with a line for each.
  [[nodiscard]] std::string describe() const;
  // The two tables of errors and allowances alone. `is_complete` includes the rows with a zero.
  [[nodiscard]] std::string describe_excuses(bool is_complete) const;
  // Names of what never had an effect, or was never judged, though so many seeds should have seen
  // it.
  [[nodiscard]] std::vector<std::string> missing(std::uint64_t seeds) const;
  // "NAME (N): STORY" for each defensive branch that fewer than 1 in 100 of `seeds` took.
  [[nodiscard]] std::vector<std::string> rare_defences(std::uint64_t seeds) const;
};

void encode(const Coverage& coverage, Encoder& out);
// Whether there were enough bytes, the decoder knows.
Coverage decode_coverage(Decoder& in);

}  // namespace lockstep::sim
