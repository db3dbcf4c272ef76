// `lockstep-sim merge`: combines the records of shards into one record, and reports its failures
// and the seeds that it lacks.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "sim/cli/record/sweep_record.h"

namespace lockstep::sim {

struct NamedRecord {
  std::string name;  // For messages.
  SweepRecord record;
};

// The result depends neither on the order of the parts nor on whether some were merged before.
// There must be at least one part. Errc::invalid if two parts differ in build or options, or share
// a seed, whose counts could not be taken out of the sums.
Result<SweepRecord> merge_records(std::span<const NamedRecord> parts);

// Takes the arguments after "merge", and returns the exit status.
int run_merge_command(const std::vector<std::string>& arguments);

}  // namespace lockstep::sim
