// Sweep: many seeds in several processes. A seed that crashes its process, or never ends, costs
// that process and is reported like any other violation.
#pragma once

#include <functional>
#include <string>

#include "sim/cli/options.h"
#include "sim/cli/report.h"

namespace lockstep::sim {

// Runs all seeds of the options, calls `each` for every report in the order of their arrival, and
// stops early once `each` returns false, or a signal of StopSignals arrives. The bug of the options
// is switched on already.
void run_sweep(const SimOptions& options, const std::function<bool(const SeedReport&)>& each);
// Runs `seeds` in place of those of the options. Seeds start in ascending order, so at any moment
// the finished ones have at most one gap for each process. After the duration of the options, the
// running seeds finish and no others start.
void run_sweep(const SimOptions& options, SeedSet seeds,
               const std::function<bool(const SeedReport&)>& each);

// Like the first, but in the order of the seeds, so that nothing depends on which process is
// quicker.
void sweep_in_order(const SimOptions& options, const std::function<bool(const SeedReport&)>& each);

// Returns the failure report of a seed that run_sweep() reported with a violation. It replays the
// seed with tracing in another process. If the replay differs, the report has no state or events.
std::string explain_failure(const SimOptions& options, const SeedReport& failure);

// Standard output is a terminal.
bool has_terminal();

}  // namespace lockstep::sim
