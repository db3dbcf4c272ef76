// Turns a run of a sweep into a plan, which outlasts the changes of the source that alter its seed.
// The injected bug of the options must be enabled.
#pragma once

#include <string>

#include "base/result.h"
#include "sim/cli/options.h"
#include "sim/run/shrink/trials.h"

namespace lockstep::sim {

// Trials that run in the worker processes of a sweep, and look for the violation of `failure`.
Trials trials_for(const SimOptions& options, const SeedReport& failure);
// The job that repeats `failure`. `options` must outlive it.
Trials::Job failing_run(const SimOptions& options, const SeedReport& failure);
// The text of `plan` with the verdict and the hashes of `run`. That must be a run of the plan
// itself, because a seed's trace has other events than that of its plan.
std::string whole_run_text(const SimOptions& options, Plan plan, const SeedReport& run);

// Whether the runs of these options are seeds that a plan can express.
bool can_save_plans(const SimOptions& options);
// The text of a plan that fails like `failure`, and is not shrunk. The error says why there is
// none.
Result<std::string> plan_of_failure(const SimOptions& options, const SeedReport& failure);

}  // namespace lockstep::sim
