// One run of the user's command against one seed: it starts the command, restarts it when a fault
// kills it, and then runs the check.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "sim/apptest/app/app_report.h"
#include "sim/apptest/serve/app_options.h"
#include "sim/report/timeline.h"

namespace lockstep::sim {

// `timeline` may be null. Fails if the command cannot be run, or if the run proves nothing.
Result<AppRun> run_command_once(const AppOptions& options, std::uint64_t seed, FaultChoice faults,
                                OrderChoice order, Timeline* timeline);

}  // namespace lockstep::sim
