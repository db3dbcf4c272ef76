#include "sim/cli/plan_commands.h"

#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>

#include "sim/check/history/printable.h"
#include "sim/cli/failure_plan.h"
#include "sim/cli/output_files.h"
#include "sim/cli/report.h"
#include "sim/cli/sweep.h"
#include "sim/cli/sweep_command.h"
#include "sim/report/failure_report.h"
#include "sim/run/plan_settings.h"
#include "sim/run/shrink/causality.h"
#include "sim/run/shrink/shrinker.h"

namespace lockstep::sim {
namespace {

// A longer plan is only written to its file.
constexpr std::size_t kPrintedStepsMax = 60;

std::FILE* text_stream(const SimOptions& options) {
  return options.json || options.debug.trace_file == "-" ? stderr : stdout;
}

std::optional<SeedReport> lowest_failure(SimOptions options) {
  options.debug = {};
  options.histories.clear();
  std::optional<SeedReport> failure;
  sweep_in_order(options, [&failure](const SeedReport& report) {
    if (report.violation) failure = report;
    return !failure;
  });
  return failure;
}

// The ordinary command reports a run that passes, and writes the files that the options ask for.
Result<int> report_no_failure(const SimOptions& options, std::string_view flag) {
  const auto status = options.single || options.json || !options.junit.empty()
                          ? run_sweep_command(options)
                          : Result<int>(0);
  fmt::print(text_stream(options), "no invariant was violated, so {} has nothing to do\n", flag);
  return status;
}

std::string shrink_summary(const Plan& before, const Shrunk& shrunk, const Trials& trials) {
  return fmt::format(
      "shrunk in {} and {:.1f} s of CPU time: faults {} -> {}, operations {} -> {}\n{}"
      "the plan also fails with {} of {} other noise seeds{}\n",
      counted(trials.runs(), "run"),
      static_cast<double>(trials.cpu_time() / milliseconds(1)) / 1'000, count_faults(before),
      count_faults(shrunk.plan), count_operations(before), count_operations(shrunk.plan),
      shrunk.reached_limit ? "the search reached --shrink-limit; to continue it, add --shrink to "
                             "the replay command\n"
                           : "",
      shrunk.fails_with_other_noise, kRobustnessTrials,
      trials.has_bug() ? ", and passes without the injected bug" : "");
}

std::string plan_path(const SimOptions& options, std::uint64_t seed) {
  if (!options.plan_file.empty()) return options.plan_file;
  return options.plan ? "shrunk.plan" : fmt::format("seed-{}.plan", seed);
}

Result<int> replay_saved(SimOptions options, const std::string& saved, const std::string& path) {
  TRY_ASSIGN(Plan plan, parse_plan(saved));
  use_plan(options, std::move(plan), path);
  return run_sweep_command(options);
}

Result<int> save_whole_run(const SimOptions& options, const Plan& plan, const SeedReport& run,
                           const std::string& path) {
  const std::string saved = whole_run_text(options, plan, run);
  TRY(write_output_file("--plan", path, saved));
  fmt::print(text_stream(options), "wrote {}, not shrunk: {} and {}\n", check::printable(path),
             counted(count_faults(plan), "fault"), counted(count_operations(plan), "operation"));
  return replay_saved(options, saved, path);
}

Result<int> save_passing_run(const SimOptions& options) {
  SimOptions recording = options;
  recording.debug = {};
  recording.histories.clear();
  recording.records = true;
  SeedReport run;
  sweep_in_order(recording, [&run](const SeedReport& report) {
    run = report;
    return false;
  });
  if (run.recording.empty())
    return fail(Errc::invalid, fmt::format("{} could not be recorded as a plan", run_name(run)));
  const Plan plan = recording_of(run);
  return save_whole_run(options, plan, trials_for(options, run).run({plan}),
                        plan_path(options, run.seed));
}

}  // namespace

Result<int> run_shrink_command(const SimOptions& options) {
  std::FILE* const text = text_stream(options);
  const auto failure = lowest_failure(options);
  const bool only_saves = options.shrink_limit_s == 0;
  if (!failure && only_saves && options.single) return save_passing_run(options);
  if (!failure) return report_no_failure(options, "--shrink");
  const std::string path = plan_path(options, failure->seed);
  fmt::print(text, "{}\n", violation_headline(*failure));
  std::fflush(text);
  Trials trials = trials_for(options, *failure);
  TRY_ASSIGN(FailingPlan start, trials.record(failing_run(options, *failure)));
  if (only_saves) return save_whole_run(options, start.plan, start.run, path);
  if (trials.has_bug() && trials.run({start.plan, {}, true}).violation)
    return fail(Errc::invalid,
                "the run also fails without the injected bug; shrink it without --bug");
  const Plan before = start.plan;
  // This finds a path that cannot be written before the search, and keeps a plan if it is
  // interrupted.
  TRY(write_output_file("--plan", path, plan_text(before)));
  Shrunk shrunk = shrink(trials, std::move(start), seconds(options.shrink_limit_s));
  shrunk.plan.bug = trials.has_bug() ? bug_name(options.bug) : "";
  const std::string saved = plan_text(shrunk.plan);
  TRY(write_output_file("--plan", path, saved));
  fmt::print(text, "{}wrote {}", shrink_summary(before, shrunk, trials), check::printable(path));
  const bool is_short = shrunk.plan.steps.size() <= kPrintedStepsMax;
  fmt::print(text, "{}\n", is_short ? ":\n\n" + saved : "");
  return replay_saved(options, saved, path);
}

Result<int> run_causality_command(const SimOptions& options) {
  const auto failure = lowest_failure(options);
  if (!failure) return report_no_failure(options, "--causality");
  Trials trials = trials_for(options, *failure);
  TRY_ASSIGN(const FailingPlan failing, trials.record(failing_run(options, *failure)));
  if (failing.run.violation->when != failure->violation->when)
    fmt::print(
        stderr,
        "lockstep-sim: the recording of this run fails at {} s instead of {} s, so the times "
        "of the curve may differ from those of the report\n",
        seconds_text(failing.run.violation->when), seconds_text(failure->violation->when));
  const Causality causality = analyse_causality(trials, failing);
  if (!options.json) fmt::print(text_stream(options), "{}\n", causality_text(causality));

  SimOptions report = options;
  report.first_seed = report.last_seed = failure->seed;
  report.single = true;
  report.causality_json = causality_json(causality);
  return run_sweep_command(report);
}

}  // namespace lockstep::sim
