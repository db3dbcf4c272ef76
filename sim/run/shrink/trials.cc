#include "sim/run/shrink/trials.h"

#include <fmt/format.h>

#include <utility>

#include "base/check.h"
#include "sim/oracles/invariants.h"
#include "sim/run/player.h"
#include "sim/run/user_workload.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kOtherNoises = 50;

}  // namespace

Trials::Trials(Workers workers, Bug bug, SeedReport failure, const UserWorkload* workload)
    : workers_(std::move(workers)), bug_(bug), failure_(std::move(failure)), workload_(workload) {}

void Trials::run(const std::vector<Trial>& trials,
                 const std::function<bool(std::size_t, const SeedReport&)>& each) {
  if (trials.empty()) return;
  const auto job = [&](std::uint64_t index, const RunOptions& options) {
    const Trial& trial = trials[index];
    switch_bug_on(trial.without_bug ? Bug::none : bug_);
    return run_plan(trial.plan, options, trial.give_up, workload_);
  };
  workers_(trials.size(), job, [&](const SeedReport& report) {
    ++runs_;
    cpu_time_ += report.cpu_time;
    return each(report.seed, report);
  });
}

SeedReport Trials::run(Trial trial) {
  SeedReport result;
  run({std::move(trial)}, [&result](std::size_t, const SeedReport& report) {
    result = report;
    return true;
  });
  return result;
}

bool Trials::fails_alike(const SeedReport& report) const {
  const Violation& wanted = *failure_.violation;
  if (!report.violation || report.violation->rule != wanted.rule ||
      report.violation->place != wanted.place)
    return false;
  if (workload_ != nullptr && !workload_->is_same_invariant(wanted, *report.violation))
    return false;
  return wanted.rule != kCrashed || (report.interrupted && report.violation->text == wanted.text);
}

Result<FailingPlan> Trials::record(const Job& original) {
  const std::string& rule = failure_.violation->rule;
  if (rule == kTimedOut || rule == kNotDeterministic || (rule == kCrashed && !failure_.interrupted))
    return fail(Errc::invalid,
                fmt::format("the failure '{}' cannot be replayed from a plan", rule));
  SeedReport recorded;
  workers_(1, original, [&recorded](const SeedReport& report) {
    recorded = report;
    return true;
  });
  cpu_time_ += recorded.cpu_time;
  if (!fails_alike(recorded))
    return fail(Errc::invalid,
                "the run did not fail again when it was recorded; check with --twice "
                "that it is deterministic");
  // The first variant is the run itself, unless the seed has a setting without a name or a fault
  // at a moment that a plan cannot express.
  std::vector<Trial> variants(2 + kOtherNoises, {recording_of(recorded)});
  for (std::size_t i = 1; i < variants.size(); ++i) {
    if (!failure_.is_replay && !variants[i].plan.is_scenario)
      variants[i].plan.base_seed = failure_.seed;
    variants[i].plan.noise += i - 1;
  }
  std::optional<FailingPlan> found;
  run(variants, [&](std::size_t index, const SeedReport& report) {
    if (fails_alike(report)) found = {variants[index].plan, report};
    return !found;
  });
  if (found) return *found;
  return fail(
      Errc::invalid,
      fmt::format("the recorded faults and operations do not reproduce '{}', because a plan "
                  "does not keep every detail of a seed's timing. Use --trace or --report on the "
                  "seed itself, or try another seed that fails",
                  rule));
}

Plan recording_of(const SeedReport& report) {
  auto plan = parse_plan(report.recording);
  CHECK(plan);
  return std::move(*plan);
}

}  // namespace lockstep::sim
