#include "sim/apptest/serve/test_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/duration.h"
#include "sim/apptest/app/app_report.h"
#include "sim/apptest/app/fault_shrinker.h"
#include "sim/apptest/serve/command_run.h"
#include "sim/check/history/printable.h"
#include "sim/cli/output_files.h"
#include "sim/cli/report.h"
#include "sim/cli/results.h"
#include "sim/cli/stop_signals.h"
#include "sim/cli/sweep.h"
#include "sim/plan/fault_names.h"
#include "sim/report/failure_report.h"
#include "sim/report/timeline.h"

namespace lockstep::sim {
namespace {

using WallClock = std::chrono::steady_clock;

// A worker's CPU limit exceeds the longest time of the command and the check by this much.
constexpr unsigned kWorkerMarginS = 60;
// In a worker's report, in place of a rule: the seed has no verdict, and the text says why.
constexpr std::string_view kNoVerdict = "no verdict";

// In a worker's warnings, this key has the divergence of a replay. The others are of faults.
constexpr std::size_t kDivergenceWarning = SIZE_MAX;
// These keys only say that the seed's run had concurrent clients, that it had stall_retry, and that
// a client gave up on a commit.
constexpr std::size_t kConcurrentMark = SIZE_MAX - 1;
constexpr std::size_t kStalledMark = SIZE_MAX - 2;
constexpr std::size_t kGaveUpMark = SIZE_MAX - 3;
// These say that it had a write transaction, and that the application retried one.
constexpr std::size_t kTransactionMark = SIZE_MAX - 4;
constexpr std::size_t kRetriedMark = SIZE_MAX - 5;
constexpr std::string_view kNoOverlapWarning =
    "no two clients ever had requests at the same time, so no race was tested. If the command has "
    "concurrent clients, look for a lock or a pool of one connection that serializes them, or "
    "raise --sleep-limit for clients that start late";
constexpr auto kProgressInterval = std::chrono::seconds(10);
// Enough for every numbering of three clients.
constexpr unsigned kPermutationsMax = 6;

// What repeats a concurrent failure. A worker sends it as the first two lines of its diagnosis.
// The third line is the name of the failing test.
struct Recording {
  std::string faults = {};
  std::string order = {};  // Empty if the seed alone repeats the failure.
};

Recording recording_of(const AppRun& run) {
  if (!run.is_concurrent() || !run.has_all_faults) return {};
  return {.faults = faults_text(run.faults), .order = order_text(run.schedule.order)};
}

std::string take_line(std::string& text) {
  std::string line = text.substr(0, text.find('\n'));
  text.erase(0, line.size() + 1);
  return line;
}

// Clients that begin with identical requests can only be numbered by arrival, which may differ from
// the recorded run. A replay that passes is therefore repeated with their numbers permuted.
template <class Run>
Result<AppRun> run_permuted(OrderChoice order, const Run& run_once) {
  Result<AppRun> run = run_once(order);
  if (!run || order.kind != OrderChoice::Kind::replay || order.order.empty()) return run;
  const std::size_t tie = run->schedule.largest_tie;
  const std::size_t permutations = tie <= 2 ? tie : kPermutationsMax;
  while (!run->violation && ++order.permutation < permutations) {
    TRY_ASSIGN(AppRun other, run_once(order));
    if (other.violation || other.schedule.divergence.empty()) run = std::move(other);
  }
  return run;
}

boost::json::object race_json(const RaceReport& report) {
  boost::json::object race{{"table", check::printable(report.table)}};
  for (const auto& [role, request] : report.requests)
    race[role] = boost::json::object{{"client", request.client},
                                     {"request", place_text(*request.place)},
                                     {"sql", check::printable(request_sql(request))}};
  return race;
}

class TestCommand {
 public:
  explicit TestCommand(const AppOptions& options) : options_(options) {
    sweep_.first_seed = options.first_seed;
    sweep_.last_seed = options.last_seed;
    sweep_.single = options.first_seed == options.last_seed;
    sweep_.jobs = options.jobs;
    const auto timeout_s =
        static_cast<unsigned>(std::chrono::ceil<seconds>(options.timeout).count());
    sweep_.limit_s = timeout_s * (options.check.empty() ? 2 : 4) + kWorkerMarginS;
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
      sweep();
    TRY(error_);
    // A job's time limit may end the shrinking below, so the file gets the results now too.
    TRY(write_junit());
    if (const auto diverged = results_.totals.warnings.extract(kDivergenceWarning))
      fmt::print(stderr, "lockstep-sim: warning: {}: {}\n", kDivergedHeading, diverged.mapped());
    for (const std::string& gap : gaps())
      if (!options_.json) fmt::print(stderr, "lockstep-sim: warning: {}\n", gap);
    print_warnings(kUnusedFaultsHeading, results_.totals.warnings);
    if (!results_.failed.empty())
      TRY(explain_lowest_failure());
    else if (!options_.report.empty())
      TRY(write_page_of_last_seed());
    fmt::print("{}", options_.json ? json() : text());
    TRY(write_junit());
    return results_.ok() ? 0 : 1;
  }

 private:
  // After a signal to stop, this writes the results of the finished seeds, and does not return.
  void sweep() {
    const StopSignals signals;
    sweep_in_order(sweep_, [this](const SeedReport& report) { return take(report); });
    if (!StopSignals::have_arrived()) return;
    results_.not_run.emplace();
    if (const std::uint64_t next = sweep_.first_seed + results_.totals.seeds;
        next <= sweep_.last_seed)
      results_.not_run->add(SeedRange{.first = next, .last = sweep_.last_seed});
    if (const Status written = write_junit(); !written)
      fmt::print(stderr, "lockstep-sim: {}\n", written.error().text);
    if (!options_.json && !results_.not_run->empty())
      fmt::print("seeds not run: {}\n", results_.not_run->text());
    fmt::print("{}", options_.json ? json() : text());
  }

  Status write_junit() {
    if (options_.junit.empty()) return {};
    for (auto& [seed, failed] : results_.failed)
      failed.test = tests_.contains(seed) ? tests_.at(seed) : "";
    return write_output_file("--junit", options_.junit, results_junit(results_, sweep_));
  }

  // In a worker process.
  [[nodiscard]] SeedReport run_seed(std::uint64_t seed) const {
    SeedReport report;
    report.seed = seed;
    const auto run = run_permuted(options_.order, [&](const OrderChoice& order) {
      if (options_.verbose && order.permutation > 0)
        fmt::print("again, with other numbers for the clients that began alike:\n");
      return run_command_once(options_, seed, options_.session.faults, order, nullptr);
    });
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
    if (!run->schedule.divergence.empty())
      report.warnings[kDivergenceWarning] = run->schedule.divergence;
    if (run->schedule.clients > 1) report.warnings[kConcurrentMark] = "concurrent";
    if (std::ranges::count(run->faults, AppFaultKind::stall_retry, &AppFault::kind) > 0)
      report.warnings[kStalledMark] = "stalled";
    if (run->has_abandoned_key) report.warnings[kGaveUpMark] = "gave up";
    if (run->has_write_transaction) report.warnings[kTransactionMark] = "transaction";
    if (run->has_retry) report.warnings[kRetriedMark] = "retried";
    if (!run->violation) return report;
    const Recording recording = recording_of(*run);
    report.diagnosis =
        fmt::format("{}\n{}\n{}\n{}", recording.faults, recording.order,
                    run->test ? check::printable(run->test->name) : "",
                    app_report(*run, {.faults = "not shrunk"}, replay_command(seed, recording)));
    return report;
  }

  // What a passing sweep of several seeds has not tested.
  [[nodiscard]] std::vector<std::string> gaps() const {
    std::vector<std::string> all;
    if (sweep_.single || !results_.ok()) return all;
    if (concurrent_seeds_ == 0 && options_.order.kind == OrderChoice::Kind::seed)
      all.emplace_back(kNoOverlapWarning);
    if (stalled_seeds_ > 0 && gave_up_seeds_ == 0)
      all.push_back(fmt::format(
          "no client ever gave up on a commit, so the application's handling of an unknown outcome "
          "was not tested. The clients kept retrying after a stall of {} in {}. Give them a "
          "shorter "
          "timeout in the test, or raise --retry-limit above their timeout, which is 30s by "
          "default",
          to_string(options_.session.retry_limit), counted(stalled_seeds_, "seed")));
    if (retried_seeds_ == 0 && (transaction_seeds_ > 0 || options_.test_retries))
      all.push_back(fmt::format("no transaction was retried after an abort or a conflict. {}",
                                retry_remedy()));
    return all;
  }

  [[nodiscard]] std::string_view retry_remedy() const {
    if (!options_.test_retries) return "Pass --test-retries to test the application's retry code";
    if (transaction_seeds_ == 0)
      return "--test-retries aborts only write transactions of several requests, and the command "
             "had none";
    return "Run more seeds, and check that the test has a write transaction outside its setup and "
           "does not ignore its errors";
  }

  // Prints `text` if nothing has shown progress for kProgressInterval.
  void show_progress(const std::string& text) {
    const auto now = WallClock::now();
    if (options_.json || options_.verbose || now - progress_at_ < kProgressInterval) return;
    progress_at_ = now;
    fmt::print(stderr, "lockstep-sim: after {} s: {}\n", (now - began_) / seconds(1), text);
  }

  // Returns whether the sweep continues.
  bool take(const SeedReport& report) {
    if (report.violation && report.violation->rule == kNoVerdict) {
      error_ = fail(Errc::invalid, fmt::format("seed {}: {}", report.seed, report.violation->text));
      return false;
    }
    results_.totals.add(report);
    for (const auto& [mark, seeds] : {std::pair(kConcurrentMark, &concurrent_seeds_),
                                      {kStalledMark, &stalled_seeds_},
                                      {kTransactionMark, &transaction_seeds_},
                                      {kRetriedMark, &retried_seeds_},
                                      {kGaveUpMark, &gave_up_seeds_}}) {
      *seeds += report.warnings.count(mark);
      results_.totals.warnings.erase(mark);
    }
    if (report.seed != options_.last_seed)
      show_progress(fmt::format("{} of {} seeds done, {} failed", results_.totals.seeds,
                                options_.last_seed - options_.first_seed + 1,
                                results_.failed.size() + (report.violation ? 1 : 0)));
    if (!report.violation) {
      results_.passed.push_back(report.seed);
      return true;
    }
    // A worker that crashed has sent no report of its own.
    const bool crashed = report.diagnosis.empty();
    if (crashed) crashed_.insert(report.seed);
    std::string diagnosis = report.diagnosis;
    Recording& recording = recordings_[report.seed];
    recording.faults = take_line(diagnosis);
    recording.order = take_line(diagnosis);
    AppRun brief{.seed = report.seed, .violation = report.violation};
    if (std::string test = take_line(diagnosis); !test.empty())
      brief.test = NamedTest{.name = tests_[report.seed] = std::move(test)};
    if (!options_.json && !sweep_.single) fmt::print("{}\n", app_headline(brief));
    std::fflush(stdout);
    results_.failed[report.seed] = {
        .violation = *report.violation,
        .hash = report.hash,
        .settings = counted(options_.nodes, "node"),
        .report = crashed ? failure_report(report, nullptr, replay_of(report.seed)) : diagnosis,
        .file = {}};
    return !options_.fail_fast;
  }

  Result<AppRun> run_again(std::uint64_t seed, FaultChoice faults, OrderChoice order) {
    AppOptions quiet = options_;
    quiet.verbose = false;
    auto timeline = options_.report.empty() ? nullptr : std::make_shared<Timeline>();
    TRY_ASSIGN(AppRun run,
               run_command_once(quiet, seed, std::move(faults), std::move(order), timeline.get()));
    run.timeline = std::move(timeline);
    return run;
  }

  // A concurrent run is repeated from its recording, because its sleeps and timeouts may have had a
  // part in its order.
  Result<AppRun> repeat_failure(std::uint64_t seed) {
    const Recording& recording = recordings_.at(seed);
    if (recording.order.empty()) return run_again(seed, options_.session.faults, options_.order);
    TRY_ASSIGN(const FaultChoice faults, parse_faults(recording.faults));
    TRY_ASSIGN(OrderChoice recorded, parse_order(recording.order));
    return run_permuted(std::move(recorded), [&](const OrderChoice& order) {
      permutation_ = order.permutation;
      return run_again(seed, faults, order);
    });
  }

  Status explain_lowest_failure() {
    const std::uint64_t seed = results_.failed.begin()->first;
    FailedSeed& failed = results_.failed.begin()->second;
    if (crashed_.contains(seed)) return {};
    TRY_ASSIGN(AppRun again, repeat_failure(seed));
    const auto fails_alike = [&failed](const AppRun& run) {
      return run.violation && run.violation->rule == failed.violation.rule;
    };
    // How often a client polls can depend on real time. The seed adapts to that; a recording does
    // not.
    if (!fails_alike(again) && !recordings_.at(seed).order.empty()) {
      TRY_ASSIGN(AppRun from_seed, run_again(seed, options_.session.faults, options_.order));
      if (fails_alike(from_seed)) {
        again = std::move(from_seed);
        permutation_ = 0;
      }
    }
    if (!fails_alike(again)) {
      const std::string& divergence = again.schedule.divergence;
      failed.report.insert(
          0, fmt::format("A second run of this seed did not fail alike, so the application is not "
                         "deterministic. {}This is the first run:\n",
                         divergence.empty() ? "" : "It diverged: " + divergence + ".\n"));
      return write_page(again, "This page shows the second run.\n" + failed.report);
    }
    const auto deadline = WallClock::now() + options_.shrink_limit;
    unsigned trials = 0;
    const auto trial = [&](const std::vector<ClientFault>& faults,
                           const std::optional<Order>& order) -> std::optional<AppRun> {
      if (WallClock::now() >= deadline) return std::nullopt;
      show_progress(fmt::format("shrinking seed {}, run {}", seed, ++trials));
      OrderChoice choice = options_.order;
      if (order) choice.order = *order;
      if (order || choice.kind == OrderChoice::Kind::replay) choice.kind = OrderChoice::Kind::trial;
      choice.permutation = permutation_;
      return run_again(seed, {.of_clients = faults}, std::move(choice)).value_or(AppRun{});
    };
    ShrunkRun shrunk = shrink_faults(std::move(again), trial);
    if (options_.shrink_limit == Duration::zero()) shrunk.notes.has_reached_limit = false;
    has_reached_limit_ = shrunk.notes.has_reached_limit;
    has_trials_ = trials > 0;
    shrunk_ = shrunk.run;
    if (shrunk.run.has_all_faults)
      recordings_[seed] = {.faults = faults_text(shrunk.run.faults),
                           .order = recording_of(shrunk.run).order};
    failed.violation = *shrunk.run.violation;
    failed.hash = shrunk.run.hash;
    tests_.erase(seed);
    if (shrunk.run.test) tests_[seed] = check::printable(shrunk.run.test->name);
    failed.report = app_report(shrunk.run, shrunk.notes, replay_of(seed));
    return write_page(shrunk.run, failed.report);
  }

  Status write_page_of_last_seed() {
    TRY_ASSIGN(const AppRun run,
               run_again(options_.last_seed, options_.session.faults, options_.order));
    return write_page(run, "faults: " + faults_text(run.faults));
  }

  Status write_page(const AppRun& run, std::string text) const {
    if (run.timeline == nullptr) return {};
    Timeline::Summary summary{.headline = app_headline(run), .text = std::move(text)};
    if (run.violation) summary.violation = run.violation->when;
    if (run.violation)
      summary.explanation = run.advice.empty() ? run.violation->text : run.advice.front();
    summary.marked_operations = run.marked_requests;
    return write_output_file("--report", options_.report, run.timeline->html(summary));
  }

  [[nodiscard]] std::string replay_command(std::uint64_t seed, const Recording& recording) const {
    return app_replay_command(options_, seed, recording.faults,
                              recording.order.empty() ? options_.order_flag : recording.order);
  }

  [[nodiscard]] std::string replay_of(std::uint64_t seed) const {
    const auto recording = recordings_.find(seed);
    return replay_command(seed, recording == recordings_.end() ? Recording{} : recording->second);
  }

  [[nodiscard]] std::uint64_t requests() const { return results_.totals.counts[0].ok; }

  [[nodiscard]] std::string text() const {
    const SweepReport& totals = results_.totals;
    const std::string summary = fmt::format(
        "{} of {} passed, with {} and {} in {} s of virtual time\n", results_.passed.size(),
        counted(totals.seeds, "seed"), counted(requests(), "request"),
        counted(totals.strikes, "fault"), totals.virtual_time / seconds(1));
    if (results_.failed.empty()) return summary;
    // The report's first line resembles the one that the sweep has printed for that seed.
    const std::string label =
        fmt::format("\nreport of the {}{}:\n", sweep_.single ? "failure" : "lowest failing seed",
                    has_trials_ ? ", after shrinking" : "");
    return summary + label + results_.failed.begin()->second.report;
  }

  // The document of an ordinary sweep, with the requests, each failure's test, and the shrunk
  // failure's faults, advice, order and races.
  [[nodiscard]] std::string json() const {
    boost::json::object document = boost::json::parse(results_json(results_, sweep_)).as_object();
    document["requests"] = requests();
    document["concurrent_seeds"] = concurrent_seeds_;
    for (const std::string& gap : gaps()) document["warnings"].as_array().emplace_back(gap);
    for (boost::json::value& failure : document["failures"].as_array())
      if (const auto test = tests_.find(failure.at("seed").to_number<std::uint64_t>());
          test != tests_.end())
        failure.as_object()["test"] = test->second;
    if (shrunk_) {
      boost::json::object& failure = document["failures"].as_array().front().as_object();
      // Every release accepts this spelling for --faults.
      failure["faults"] = hyphenated(faults_text(shrunk_->faults));
      failure["advice"] = boost::json::array(shrunk_->advice.begin(), shrunk_->advice.end());
      failure["shrink_limit_reached"] = has_reached_limit_;
      if (shrunk_->is_concurrent()) failure["order"] = order_text(shrunk_->schedule.order);
      if (shrunk_->race) failure["race"] = race_json(*shrunk_->race);
      if (shrunk_->late_response) failure["late_response"] = race_json(*shrunk_->late_response);
      if (shrunk_->split_read) failure["split_read"] = race_json(*shrunk_->split_read);
    }
    return boost::json::serialize(document) + "\n";
  }

  const AppOptions& options_;
  SimOptions sweep_;
  SweepResults results_;
  std::set<std::uint64_t> crashed_;
  Status error_;
  std::map<std::uint64_t, Recording> recordings_;  // Of the failed seeds.
  std::map<std::uint64_t, std::string> tests_;     // The failing test of each seed that names one.
  unsigned permutation_ = 0;                       // With which the failure was repeated.
  std::optional<AppRun> shrunk_;
  bool has_trials_ = false;         // Shrinking has run the command.
  bool has_reached_limit_ = false;  // It ended at --shrink-limit.
  std::uint64_t concurrent_seeds_ = 0;
  std::uint64_t stalled_seeds_ = 0;
  std::uint64_t gave_up_seeds_ = 0;
  std::uint64_t transaction_seeds_ = 0;
  std::uint64_t retried_seeds_ = 0;
  const WallClock::time_point began_ = WallClock::now();
  WallClock::time_point progress_at_ = began_;
};

}  // namespace

Result<int> run_test_command(const AppOptions& options) {
  return TestCommand(options).run();
}

}  // namespace lockstep::sim
