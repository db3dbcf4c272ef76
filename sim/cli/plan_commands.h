// The commands --shrink and --causality. Each takes the lowest failing seed of the options, or
// their plan, prints its result and then the failure report, and returns the exit status. The
// injected bug of the options must be enabled.
#pragma once

#include "base/result.h"
#include "sim/cli/options.h"

namespace lockstep::sim {

// Writes the shrunk plan to a file. The report, the trace and the page are those of that plan.
Result<int> run_shrink_command(const SimOptions& options);
Result<int> run_causality_command(const SimOptions& options);

}  // namespace lockstep::sim
