#include "sim/serve/test_command.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "sim/app/app_report.h"
#include "sim/app/fault_shrinker.h"
#include "sim/run/explain/failure_report.h"
#include "sim/run/explain/timeline.h"
#include "sim/run/output_files.h"
#include "sim/run/plan/fault_names.h"
#include "sim/run/report.h"
#include "sim/run/results.h"
#include "sim/run/sweep.h"
#include "sim/serve/child_process.h"
#include "sim/serve/http_front.h"

namespace lockstep::sim {
namespace {

using WallClock = std::chrono::steady_clock;

// Without a pidfd, the command's exit is noticed after this long.
constexpr auto kExitDelayMax = std::chrono::milliseconds(50);
// Queued writes, and writes whose leader died, commit within this time.
constexpr Duration kFinalPause = milliseconds(200);
// A worker's CPU limit exceeds the command's timeout by this much.
constexpr unsigned kWorkerMarginS = 60;
// In a worker's report, in place of a rule: the seed has no verdict, and the text says why.
constexpr std::string_view kNoVerdict = "no verdict";

std::optional<Violation> serve_command(const AppOptions& options, const Ports& ports,
                                       Session& session, ChildProcess& child) {
  HttpFront front(ports, session);
  const auto deadline = WallClock::now() + std::chrono::seconds(options.timeout_s);
  std::optional<std::string> end;
  while (!(end = child.poll()) && !session.violation() && WallClock::now() < deadline)
    front.serve_once(kExitDelayMax, child.descriptors());
  const TimePoint ended_at = session.world().now();
  if (!end)
    return Violation{
        std::string(kCommandTimedOut),
        fmt::format("the command was still running after {} s of real time (--timeout)",
                    options.timeout_s),
        ended_at};
  session.heal();
  session.advance(kFinalPause);
  if (end->empty()) return std::nullopt;
  return Violation{std::string(kCommandFailed), "the command " + *end, ended_at};
}

// `timeline` may be null.
Result<AppRun> run_command_once(const AppOptions& options, std::uint64_t seed, FaultChoice faults,
                                Timeline* timeline) {
  TRY_ASSIGN(const Ports ports, open_ports(options.nodes, options.port));
  SessionOptions settings = session_options(options, seed, ports);
  settings.faults = std::move(faults);
  if (timeline != nullptr)
    settings.events = [timeline](const TraceEvent& event) { timeline->add(event); };
  Session session(std::move(settings));
  ChildProcess child;
  TRY(child.start(options.command, ports.environment(seed), options.verbose));
  AppRun run = summarize_session(session, serve_command(options, ports, session, child));
  session.world().trace().set_sink(nullptr);
  run.output = child.output();
  if (run.violation) return run;
  if (run.requests == 0)
    return fail(Errc::invalid,
                "the command succeeded without sending a request to the simulated cluster; make it "
                "connect to the URL in LOCKSTEP_URL");
  TRY(session.commits().all_were_checked());
  return run;
}

class TestCommand {
 public:
  explicit TestCommand(const AppOptions& options) : options_(options) {
    sweep_.first_seed = options.first_seed;
    sweep_.last_seed = options.last_seed;
    sweep_.single = options.first_seed == options.last_seed;
    sweep_.jobs = options.jobs;
    sweep_.limit_s = options.timeout_s + kWorkerMarginS;
    sweep_.run_instead = [this](std::uint64_t seed, const RunOptions&) { return run_seed(seed); };
    sweep_.replay_instead = [this](std::uint64_t seed) { return replay_of(seed); };
  }

  Result<int> run() {
    // An unwritable file is found before the sweep, and an old result does not outlive it.
    if (!options_.junit.empty()) TRY(write_output_file("--junit", options_.junit, ""));
    if (!options_.report.empty()) TRY(write_output_file("--report", options_.report, ""));
    if (options_.verbose)
      take(run_seed(options_.first_seed));
    else
      sweep_in_order(sweep_, [this](const SeedReport& report) { return take(report); });
    TRY(error_);
    print_warnings(kUnusedFaultsHeading, results_.totals.warnings);
    if (!results_.failed.empty())
      TRY(explain_lowest_failure());
    else if (!options_.report.empty())
      TRY(write_page_of_last_seed());
    fmt::print("{}", options_.json ? json() : text());
    if (!options_.junit.empty())
      TRY(write_output_file("--junit", options_.junit, results_junit(results_, sweep_)));
    return results_.ok() ? 0 : 1;
  }

 private:
  // In a worker process.
  [[nodiscard]] SeedReport run_seed(std::uint64_t seed) const {
    SeedReport report;
    report.seed = seed;
    const auto run = run_command_once(options_, seed, options_.session.faults, nullptr);
    if (!run) {
      report.violation = Violation{std::string(kNoVerdict), run.error().text};
      return report;
    }
    report.hash = run->hash;
    report.events = run->events;
    report.strikes = run->fault_count;
    report.warnings = run->unused_faults;
    report.virtual_time = run->virtual_time;
    report.counts[0].ok = run->requests;
    report.violation = run->violation;
    if (run->violation) report.diagnosis = app_report(*run, "not shrunk", replay_of(seed));
    return report;
  }

  // Returns whether the sweep continues.
  bool take(const SeedReport& report) {
    if (report.violation && report.violation->rule == kNoVerdict) {
      error_ = fail(Errc::invalid, fmt::format("seed {}: {}", report.seed, report.violation->text));
      return false;
    }
    results_.totals.add(report);
    if (!report.violation) {
      results_.passed.push_back(report.seed);
      return true;
    }
    const AppRun brief{.seed = report.seed, .violation = report.violation};
    if (!options_.json && !sweep_.single) fmt::print("{}\n", app_headline(brief));
    std::fflush(stdout);
    // A worker that crashed has sent no report of its own.
    const bool crashed = report.diagnosis.empty();
    if (crashed) crashed_.insert(report.seed);
    results_.failed[report.seed] = {
        .violation = *report.violation,
        .hash = report.hash,
        .settings = counted(options_.nodes, "node"),
        .report =
            crashed ? failure_report(report, nullptr, replay_of(report.seed)) : report.diagnosis,
        .file = {}};
    return !options_.fail_fast;
  }

  // Keeps the timeline of the newest run that fails like the first one, which is the shrunk run.
  Result<AppRun> run_again(std::uint64_t seed, FaultChoice faults) {
    AppOptions quiet = options_;
    quiet.verbose = false;
    auto timeline = options_.report.empty() ? nullptr : std::make_unique<Timeline>();
    TRY_ASSIGN(AppRun run, run_command_once(quiet, seed, std::move(faults), timeline.get()));
    if (!signature_) signature_ = run.signature;
    if (run.signature == signature_) timeline_ = std::move(timeline);
    return run;
  }

  Status explain_lowest_failure() {
    const std::uint64_t seed = results_.failed.begin()->first;
    FailedSeed& failed = results_.failed.begin()->second;
    if (crashed_.contains(seed)) return {};
    TRY_ASSIGN(AppRun again, run_again(seed, options_.session.faults));
    if (!again.violation || again.violation->rule != failed.violation.rule) {
      failed.report.insert(0,
                           "A second run of this seed did not fail alike, so the application is "
                           "not deterministic. This is the first run:\n");
      return write_page(again, "This page shows the second run.\n" + failed.report);
    }
    const auto deadline = WallClock::now() + std::chrono::seconds(options_.shrink_limit_s);
    const ShrunkRun shrunk = shrink_faults(
        std::move(again), [&](const std::vector<AppFault>& faults) -> std::optional<AppRun> {
          if (WallClock::now() >= deadline) return std::nullopt;
          return run_again(seed, {.listed = faults}).value_or(AppRun{});
        });
    shrunk_ = shrunk.run;
    failed.violation = *shrunk.run.violation;
    failed.hash = shrunk.run.hash;
    failed.report = app_report(shrunk.run, shrunk.note, replay_of(seed));
    return write_page(shrunk.run, failed.report);
  }

  Status write_page_of_last_seed() {
    TRY_ASSIGN(const AppRun run, run_again(options_.last_seed, options_.session.faults));
    return write_page(run, "faults: " + faults_text(run.faults));
  }

  Status write_page(const AppRun& run, std::string text) const {
    if (timeline_ == nullptr) return {};
    Timeline::Summary summary{.headline = app_headline(run), .text = std::move(text)};
    if (run.violation) summary.violation = run.violation->when;
    summary.marked_operations = run.marked_requests;
    return write_output_file("--report", options_.report, timeline_->html(summary));
  }

  [[nodiscard]] std::string replay_of(std::uint64_t seed) const {
    const bool is_shrunk = shrunk_ && shrunk_->seed == seed && shrunk_->has_all_faults;
    return app_replay_command(options_, seed,
                              is_shrunk ? faults_text(shrunk_->faults) : options_.faults);
  }

  [[nodiscard]] std::uint64_t requests() const { return results_.totals.counts[0].ok; }

  [[nodiscard]] std::string text() const {
    const SweepReport& totals = results_.totals;
    const std::string summary = fmt::format(
        "{} of {} passed, with {} and {} in {} s of virtual time\n", results_.passed.size(),
        counted(totals.seeds, "seed"), counted(requests(), "request"),
        counted(totals.strikes, "fault"), totals.virtual_time / seconds(1));
    return results_.failed.empty() ? summary : summary + results_.failed.begin()->second.report;
  }

  // The document of an ordinary sweep, with the requests, and the shrunk failure's faults and
  // advice.
  [[nodiscard]] std::string json() const {
    boost::json::object document = boost::json::parse(results_json(results_, sweep_)).as_object();
    document["requests"] = requests();
    if (shrunk_) {
      boost::json::object& failure = document["failures"].as_array().front().as_object();
      // Every release accepts this spelling for --faults.
      failure["faults"] = hyphenated(faults_text(shrunk_->faults));
      failure["advice"] = boost::json::array(shrunk_->advice.begin(), shrunk_->advice.end());
    }
    return boost::json::serialize(document) + "\n";
  }

  const AppOptions& options_;
  SimOptions sweep_;
  SweepResults results_;
  std::set<std::uint64_t> crashed_;
  Status error_;
  std::optional<std::string> signature_;
  std::unique_ptr<Timeline> timeline_;
  std::optional<AppRun> shrunk_;
};

}  // namespace

Result<int> run_test_command(const AppOptions& options) {
  return TestCommand(options).run();
}

}  // namespace lockstep::sim
