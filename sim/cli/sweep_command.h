// The main command of lockstep-sim: runs the seeds, prints the results, and writes the files that
// the options ask for.
#pragma once

#include "base/result.h"
#include "sim/cli/options.h"

namespace lockstep::sim {

// Returns the exit status. Fails if an output file cannot be written; paths are tried before the
// first seed runs. The injected bug of the options must be enabled already.
Result<int> run_sweep_command(const SimOptions& options);

}  // namespace lockstep::sim
