#include "sim/cli/sweep_command.h"

#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/check/history/printable.h"
#include "sim/cli/failure_plan.h"
#include "sim/cli/histories.h"
#include "sim/cli/output_files.h"
#include "sim/cli/recorded_sweep.h"
#include "sim/cli/report.h"
#include "sim/cli/results.h"
#include "sim/cli/stop_signals.h"
#include "sim/cli/sweep.h"
#include "sim/report/failure_report.h"
#include "sim/run/player.h"

namespace lockstep::sim {
namespace {

class SweepCommand {
 public:
  explicit SweepCommand(const SimOptions& options)
      : options_(options),
        has_scenario_(!options.story_file.empty()),
        shows_progress_(!options.single && !options.json && has_terminal()),
        text_(options.debug.trace_file == "-" ? stderr : stdout),
        left_({.first = options.first_seed, .last = options.last_seed}) {
    results_.totals.tries_all = tries_everything(options);
    results_.totals.requires_coverage = options.requires_coverage;
  }

  Result<int> run() {
    if (!options_.failures.empty()) TRY(make_output_directory("--failures", options_.failures));
    if (!options_.record_file.empty()) TRY(open_record());
    // This also keeps an interrupted sweep from leaving the results of an earlier one.
    if (!options_.junit.empty()) TRY(write_output_file("--junit", options_.junit, ""));
    TRY(sweep_and_write_results());
    const int external = asks_checker() ? ask_about_histories(options_) : 0;
    if (asks_checker()) print_failure_report();
    TRY(saved_);
    if (results_.failed.empty() && external != 0) return external;
    return results_.ok() ? 0 : 1;
  }

 private:
  // After a signal to stop, this writes the results of the finished seeds, and does not return.
  Status sweep_and_write_results() {
    const StopSignals signals;
    if (!stopped_early_)
      run_sweep(options_, left_, [this](const SeedReport& report) { return take(report); });
    if (shows_progress_) fmt::print("\r");
    if (!run_error_.empty()) return fail(Errc::io, run_error_);
    if (record_) TRY(record_->save(results_.totals));
    const bool is_interrupted = StopSignals::have_arrived();
    if (record_ || options_.duration || is_interrupted) results_.not_run = left_;
    if (!is_interrupted) TRY(check_input_took_effect());
    if (!keeps_reports() && lowest_failure_)
      results_.failed.at(lowest_failure_->seed).report =
          explain_failure(options_, *lowest_failure_);
    if (stopped_early_ || is_interrupted) results_.totals.tries_all = false;
    results_.unexercised = results_.totals.missing();
    if (results_.totals.seeds >= SweepReport::kCoverageNoteSeeds)
      results_.never_reached = results_.totals.never_reached();
    // The file comes first, because the signal may have ended the reader of standard output.
    const Status written =
        options_.junit.empty()
            ? Status()
            : write_output_file("--junit", options_.junit, results_junit(results_, options_));
    if (options_.json)
      fmt::print("{}", results_json(results_, options_));
    else
      print_text();
    return written;
  }

  Status open_record() {
    TRY_ASSIGN(record_, RecordedSweep::open(options_, results_));
    const SeedSet& done = record_->done();
    left_ = left_.without(done);
    stopped_early_ = !results_.failed.empty() && stops_at_failure();
    if (!done.empty() && !options_.json)
      fmt::print("resuming {}, which has {}: {}\n", check::printable(options_.record_file),
                 counted(done.count(), "seed"), done.text());
    return {};
  }

  // One violation proves that an injected bug is found, but a scenario is rated by how many runs
  // it fails.
  [[nodiscard]] bool stops_at_failure() const {
    return options_.fail_fast || (options_.bug != Bug::none && !has_scenario_);
  }

  // Returns whether the sweep continues.
  bool take(const SeedReport& report) {
    run_error_ = report.error;
    if (!run_error_.empty()) return false;
    results_.totals.add(report);
    left_.remove({.first = report.seed, .last = report.seed});
    if (const Status recorded = record_ ? record_->add(report, results_.totals) : Status();
        !recorded) {
      run_error_ = recorded.error().text;
      return false;
    }
    if (has_scenario_ && !report.swarm.empty()) ++untriggered_;
    if (options_.plan) results_.divergence = compare_with_recording(*options_.plan, report);
    print_progress(report);
    if (!report.violation) {
      if (!options_.junit.empty()) results_.passed.push_back(report.seed);
      return true;
    }
    keep_failure(report);
    stopped_early_ = stops_at_failure();
    return !stopped_early_;
  }

  [[nodiscard]] Status check_input_took_effect() const {
    const SweepReport& totals = results_.totals;
    if (options_.plan)
      print_warnings(fmt::format("these steps of {} did not take effect as written",
                                 check::printable(options_.replay_file)),
                     totals.warnings);
    if (options_.plan || options_.workload_file.empty()) return {};
    const std::string file = check::printable(options_.workload_file);
    print_warnings(fmt::format("these transactions of {} never succeeded", file), totals.warnings);
    if (!totals.has_only_failed_transactions()) return {};
    return fail(Errc::invalid, file + ": no transaction succeeded, so the run proves nothing");
  }

  // Each report costs a replay, so text output has one only for the lowest failing seed.
  [[nodiscard]] bool keeps_reports() const {
    return options_.json || !options_.junit.empty() || !options_.failures.empty();
  }

  void keep_failure(const SeedReport& report) {
    if (!lowest_failure_ || report.seed < lowest_failure_->seed) lowest_failure_ = report;
    FailedSeed failed{.violation = *report.violation,
                      .hash = report.hash,
                      .settings = report.swarm,
                      .report = keeps_reports() ? explain_failure(options_, report) : "",
                      .file = {}};
    if (!options_.failures.empty()) {
      failed.file = save_failure_file(report.seed, "txt", failed.report);
      if (can_save_plans(options_)) failed.plan_file = save_plan(report);
    }
    results_.failed.emplace(report.seed, std::move(failed));
  }

  // This function and the next return the file's path, or nothing if they have not written it.
  std::string save_plan(const SeedReport& report) {
    const auto plan = plan_of_failure(options_, report);
    if (plan) return save_failure_file(report.seed, "plan", *plan);
    const std::string why =
        StopSignals::have_arrived()
            ? fmt::format("the sweep was stopped. Save it with: {} --plan seed-{}.plan",
                          check::printable(replay_command(options_, report.seed)), report.seed)
            : plan.error().text + ". Keep this build to repeat the seed";
    fmt::print(stderr, "lockstep-sim: no plan was saved for seed {}: {}\n", report.seed, why);
    return {};
  }

  std::string save_failure_file(std::uint64_t seed, std::string_view extension,
                                std::string_view text) {
    const std::string path = fmt::format("{}/seed-{}.{}", options_.failures, seed, extension);
    const Status saved = write_output_file("--failures", path, text);
    if (saved_) saved_ = saved;
    return saved ? path : "";
  }

  void print_progress(const SeedReport& report) const {
    if (options_.json) return;
    if (!results_.divergence.empty() && !options_.debug.at) print_comparison(report);
    const bool passed = !report.violation && !options_.debug.at;
    if (options_.single && (passed || options_.stats))
      fmt::print(text_, "{}", describe(report, options_.stats));
    if (options_.single && options_.stats && report.violation)
      fmt::print(text_, "{}\n", check::printable_lines(report.violation->text));
    if (!options_.single && !has_scenario_ && report.violation)
      fmt::print("{}{}\n", shows_progress_ ? "\r" : "", violation_headline(report));
    if (!options_.single && options_.days > 0 && passed)
      fmt::print("{}{}: {}\n", shows_progress_ ? "\r" : "", run_name(report), report.swarm);
    if (shows_progress_ && results_.totals.seeds % 10 == 0)
      fmt::print("\r{} of {} seeds, {} failed", results_.totals.seeds,
                 options_.last_seed - options_.first_seed + 1, results_.totals.violated.size());
    std::fflush(stdout);
  }

  void print_comparison(const SeedReport& report) const {
    const Plan& plan = *options_.plan;
    fmt::print(text_, "{}\n", results_.divergence);
    if (report.hash == plan.hash) return;
    if (plan.bug.empty() || plan.bug == bug_name(options_.bug))
      fmt::print(text_, "the plan, the code or the version of SQLite has changed since then\n");
    else
      fmt::print(text_, "it was recorded with --bug {}\n", check::printable(plan.bug));
  }

  // The verdict of an external checker goes between the summary and the failure report.
  [[nodiscard]] bool asks_checker() const { return options_.foreign && !has_scenario_; }

  void print_text() const {
    if (has_scenario_ && !options_.debug.at) {
      fmt::print(text_, "the scenario violated an invariant in {} of {}\n", results_.failed.size(),
                 counted(results_.totals.seeds, "run"));
      if (untriggered_ > 0)
        fmt::print(text_,
                   "in {} a step was not triggered; run one seed with --seed to see which step\n",
                   counted(untriggered_, "run"));
    } else if (!options_.single) {
      fmt::print("{}", describe(results_.totals, options_.stats));
    }
    if (results_.not_run && !left_.empty()) fmt::print(text_, "seeds not run: {}\n", left_.text());
    if (!asks_checker()) print_failure_report();
  }

  void print_failure_report() const {
    if (results_.failed.empty()) return;
    // A seed that failed before the sweep resumed has no full report.
    const std::uint64_t shown =
        lowest_failure_ ? lowest_failure_->seed : results_.failed.begin()->first;
    fmt::print(text_, "{}", results_.failed.at(shown).report);
  }

  const SimOptions& options_;
  const bool has_scenario_;
  const bool shows_progress_;
  std::FILE* const text_;  // Standard output, unless the trace goes there.
  SeedSet left_;           // The seeds of this shard that have no result yet.
  SweepResults results_;
  std::optional<RecordedSweep> record_;
  std::optional<SeedReport> lowest_failure_;
  std::string run_error_;
  std::uint64_t untriggered_ = 0;  // Runs in which a step of the scenario never got its moment.
  bool stopped_early_ = false;
  Status saved_;  // The first failure to save a report.
};

}  // namespace

Result<int> run_sweep_command(const SimOptions& options) {
  return SweepCommand(options).run();
}

}  // namespace lockstep::sim
