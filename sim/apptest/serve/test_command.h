// `lockstep-sim test`: runs the user's command against each seed, and shrinks and reports the
// lowest one that fails.
#pragma once

#include "base/result.h"
#include "sim/apptest/serve/app_options.h"

namespace lockstep::sim {

// Returns the exit status, 0 or 1.
Result<int> run_test_command(const AppOptions& options);

}  // namespace lockstep::sim
