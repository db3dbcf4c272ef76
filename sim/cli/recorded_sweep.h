// RecordedSweep: the record of a running sweep (--record). The finished seeds and their counts are
// always saved together, so a sweep that resumes counts each seed once: it runs again exactly the
// seeds that finished after the last save, or not at all.
#pragma once

#include <utility>

#include "base/result.h"
#include "sim/cli/options.h"
#include "sim/cli/record/record_file.h"
#include "sim/cli/record/sweep_record.h"
#include "sim/cli/report.h"
#include "sim/cli/results.h"

namespace lockstep::sim {

class RecordedSweep {
 public:
  // Creates the record, or reads it and puts its results into `results`, which must have no seeds.
  // Refuses a file that is not a record of this build, these options and this shard, and leaves
  // that file unchanged. `options` must outlive the result.
  static Result<RecordedSweep> open(const SimOptions& options, SweepResults& results);

  [[nodiscard]] const SeedSet& done() const { return record_.done; }
  // `totals` includes `report` already. Saves after a failure, and otherwise once a second at most.
  Status add(const SeedReport& report, const SweepReport& totals);
  Status save(const SweepReport& totals);

 private:
  RecordedSweep(const SimOptions& options, RecordWriter writer, SweepRecord record)
      : options_(&options), writer_(std::move(writer)), record_(std::move(record)) {}

  const SimOptions* options_;
  RecordWriter writer_;
  SweepRecord record_;
};

// Copies the counters, the warnings and what was never reached into `record`.
void store_totals(SweepReport totals, SweepRecord& record);
// The reverse, with the seeds and failures too. Counters that this build lacks are left out.
void restore_totals(const SweepRecord& record, SweepReport& totals);

}  // namespace lockstep::sim
