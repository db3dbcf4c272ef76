#include "sim/cli/failure_plan.h"

#include <cstdint>
#include <utility>

#include "sim/cli/sweep.h"
#include "sim/run/player.h"

namespace lockstep::sim {
namespace {

// A trial is ended after this multiple of the failing run's CPU time, plus kTrialLimitMinS.
constexpr int kTrialLimitFactor = 10;
constexpr unsigned kTrialLimitMinS = 5;

}  // namespace

Trials trials_for(const SimOptions& given, const SeedReport& failure) {
  SimOptions options;
  options.jobs = given.jobs;
  options.scale = given.scale;
  options.watch = given.watch;
  options.records = true;
  options.first_seed = 0;
  options.limit_s =
      kTrialLimitMinS + static_cast<unsigned>(kTrialLimitFactor * failure.cpu_time / seconds(1));
  const auto workers = [options](std::uint64_t count, const Trials::Job& job, const auto& each) {
    if (count == 0) return;
    SimOptions batch = options;
    batch.last_seed = count - 1;
    batch.run_instead = job;
    sweep_in_order(batch, each);
  };
  return {workers, given.bug, failure, given.workload.get()};
}

Trials::Job failing_run(const SimOptions& options, const SeedReport& failure) {
  return [&options, seed = failure.seed](std::uint64_t, const RunOptions& run) {
    if (options.run_instead) return options.run_instead(seed, run);
    return options.plan ? run_plan(*options.plan, run, {}, options.workload.get())
                        : run_seed(seed, run);
  };
}

std::string whole_run_text(const SimOptions& options, Plan plan, const SeedReport& run) {
  plan.violates = run.violation ? run.violation->rule : "";
  plan.workload_requests = recording_of(run).workload_requests;
  plan.hash = run.hash;
  plan.checkpoints = run.checkpoints;
  plan.bug = options.bug == Bug::none ? "" : bug_name(options.bug);
  return plan_text(plan);
}

bool can_save_plans(const SimOptions& options) {
  return !options.plan && !options.bug_until && options.hours == 0 && options.days == 0;
}

Result<std::string> plan_of_failure(const SimOptions& options, const SeedReport& failure) {
  TRY_ASSIGN(FailingPlan failing,
             trials_for(options, failure).record(failing_run(options, failure)));
  return whole_run_text(options, std::move(failing.plan), failing.run);
}

}  // namespace lockstep::sim
