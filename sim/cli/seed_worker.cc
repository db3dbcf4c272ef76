#include "sim/cli/seed_worker.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "sim/cli/histories.h"
#include "sim/cli/output_files.h"
#include "sim/machine/util/exclusion_counts.h"
#include "sim/oracles/invariants.h"
#include "sim/report/focus.h"
#include "sim/report/inspect.h"
#include "sim/report/replica_query.h"
#include "sim/report/trace_output.h"
#include "sim/run/player.h"
#include "sim/soak/ageing.h"
#include "sim/soak/marathon.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

std::optional<std::size_t> machine_named(const World& world, const std::string& name) {
  for (std::size_t i = 0; i < world.size(); ++i)
    if (world.machine(i).name() == name) return i;
  return std::nullopt;
}

std::string trace_file_error(const DebugOptions& debug) {
  return fmt::format("--trace: cannot write {}: {}",
                     debug.verbose ? "to standard error" : debug.trace_file, std::strerror(errno));
}

}  // namespace

SeedWorker::SeedWorker(const SimOptions& options, Exit exit)
    : options_(options), debug_(options.debug), exit_(std::move(exit)) {
  if (!debug_.traces()) return;
  // A reader such as `head` may leave early. That ends the trace, not the run.
  std::signal(SIGPIPE, SIG_IGN);
  if (debug_.verbose)
    trace_ = ::fdopen(::dup(STDERR_FILENO), "w");
  else
    trace_ = debug_.trace_file == "-" ? stdout : std::fopen(debug_.trace_file.c_str(), "w");
  if (trace_ == nullptr) error_ = trace_file_error(debug_);
}

SeedReport SeedWorker::run(std::uint64_t seed) {
  seed_ = seed;
  if (options_.explains) evidence_.emplace(*options_.explains->violation);
  if (!debug_.report_file.empty()) timeline_.emplace();
  RunOptions run{
      .scale = options_.scale, .watch = [this](World& world) { watch(world); }, .live = &live_};
  if (options_.records || options_.plan) run.recorder = &recorder_;
  if (trace_ != nullptr || evidence_ || timeline_ || debug_.at)
    run.events = [this](const TraceEvent& event) { on_event(event); };
  if (!options_.histories.empty())
    run.record = [&](const Record& record) { write_histories(options_.histories, seed, record); };
  live_.on_end = [this] {
    World& world = *live_.world;
    if (const auto& violation = world.violations().first())
      world.trace().emit(EventKind::violation, violation->rule, Trace::kCluster,
                         {{"text", violation->text}});
    if (!debug_.at) return;
    if (world.now() + microseconds(1) <= *debug_.at && debug_.sql.empty())
      fmt::print("the run ended before {} s\n", seconds_text(*debug_.at));
    show_state(world.now());
  };
  SeedReport report = run_once(run);
  report.seed = seed;
  finish(report, true);
  if (!options_.twice || evidence_ || debug_.at) return report;
  live_.on_end = nullptr;
  const SeedReport again = run_once(
      {.scale = options_.scale, .watch = [this](World& world) { prepare(world); }, .live = &live_});
  if (again.hash != report.hash && !report.violation) {
    report.violation = Violation{
        .rule = std::string(kNotDeterministic),
        .text = fmt::format("two runs of the seed gave the trace hashes {:016x} and {:016x}",
                            report.hash, again.hash)};
  }
  return report;
}

SeedReport SeedWorker::run_once(const RunOptions& run) {
  reset_exclusion_counts();
  if (options_.run_instead) return options_.run_instead(seed_, run);
  if (options_.plan) return run_plan(*options_.plan, run, {}, options_.workload.get());
  if (options_.days > 0) return run_ageing(seed_, options_.days, run);
  if (options_.hours > 0) return run_marathon(seed_, options_.hours, run);
  return run_seed(seed_, run);
}

std::string SeedWorker::name() const {
  return options_.plan ? "the plan" : fmt::format("seed {}", seed_);
}

void SeedWorker::prepare(World& world) const {
  if (options_.bug_until) {
    switch_bug_on(options_.bug);
    world.queue().at(*options_.bug_until, [] { switch_bug_on(Bug::none); });
  }
  if (options_.watch) options_.watch(world);
}

void SeedWorker::watch(World& world) {
  for (const std::string& node : debug_.filter.nodes)
    if (!machine_named(world, node))
      error_ = fmt::format("--node {}: {} has the nodes n1 to n{}", node, name(), world.size());
  if (!error_.empty()) exit_(report_so_far());
  if (debug_.at || evidence_)
    world.trace().before_each_step([this](TimePoint next) { before_step(next); });
  prepare(world);
}

void SeedWorker::on_event(const TraceEvent& event) {
  const bool direct = evidence_ && evidence_->add(event);
  if (timeline_) timeline_->add(event);
  if (timeline_ && direct) timeline_->hold_messages();
  if (debug_.at) cluster_.add(event);
  if (trace_ == nullptr || !debug_.filter.passes(event)) return;
  const std::string line = (debug_.trace_as_json ? event_json(event) : event_line(event)) + "\n";
  if (std::fwrite(line.data(), 1, line.size(), trace_) != line.size()) stop_trace();
}

void SeedWorker::stop_trace() {
  if (errno != EPIPE) error_ = trace_file_error(debug_);
  trace_ = nullptr;
}

void SeedWorker::before_step(TimePoint next) {
  const bool reached = debug_.at && next > *debug_.at;
  // A replay does not meet the signal that ended the first run from outside.
  const bool passed = evidence_ && next > options_.explains->violation->when;
  if (!reached && !passed) return;
  if (reached) show_state(*debug_.at);
  SeedReport report = report_so_far();
  save_histories();
  exit_(report);
}

void SeedWorker::show_state(TimePoint time) {
  World& world = *live_.world;
  if (debug_.sql.empty()) {
    fmt::print("{} at {} s\n", name(), seconds_text(time));
    for (const std::string& line : cluster_.lines()) fmt::print("{}\n", line);
  }
  for (const std::string& name : debug_.filter.nodes) {
    const std::size_t machine = *machine_named(world, name);
    if (debug_.sql.empty()) {
      fmt::print("\n{}", inspect_node(world, machine));
      continue;
    }
    const auto rows = query_replica(world.machine(machine).disk(), debug_.sql);
    if (!rows)
      error_ = fmt::format("--sql on {} at {} s: {}", name, seconds_text(time), rows.error().text);
    else
      fmt::print("-- {} at {} s\n{}", name, seconds_text(time), *rows);
  }
}

SeedReport SeedWorker::report_so_far() {
  World& world = *live_.world;
  SeedReport report;
  report.seed = seed_;
  report.hash = world.trace().hash();
  report.events = world.queue().events_run();
  report.virtual_time = world.now().time_since_epoch();
  if (options_.story_file.empty())
    report.swarm = describe(world.swarm()) + describe_settings(world.swarm());
  report.is_replay = options_.plan.has_value();
  if (options_.plan) report.swarm = describe_plan(*options_.plan);
  if (options_.records || options_.plan) add_recording(recorder_, report);
  finish(report, false);
  return report;
}

std::optional<SeedReport> SeedWorker::interrupted() {
  if (live_.world == nullptr) return std::nullopt;
  SeedReport report = report_so_far();
  report.interrupted = true;
  return report;
}

void SeedWorker::save_histories() const {
  if (!options_.histories.empty() && live_.record)
    write_histories(options_.histories, seed_, live_.record());
}

// `complete`: the run reached its verdict.
void SeedWorker::finish(SeedReport& report, bool complete) {
  if (trace_ != nullptr && std::fflush(trace_) != 0) stop_trace();
  std::fflush(stdout);
  if (evidence_)
    report.diagnosis =
        failure_report(*options_.explains, &*evidence_, replay_command(options_, seed_));
  if (timeline_) write_page(report, complete);
  report.error = error_;
}

// The replay of a failure replaces the page of the first run, because only it has the evidence.
void SeedWorker::write_page(const SeedReport& report, bool complete) {
  Timeline::Summary summary{.headline = name() + " passed", .text = report.swarm};
  if (!complete)
    summary.headline =
        fmt::format("{} stopped at {} s", name(), seconds_text(TimePoint(report.virtual_time)));
  if (const SeedReport& verdict = evidence_ ? *options_.explains : report; verdict.violation) {
    summary.headline = violation_headline(verdict);
    summary.violation = verdict.violation->when;
    summary.explanation = without_bystander_lines(verdict.violation->text);
  }
  if (evidence_) {
    summary.text = report.diagnosis;
    summary.marked_operations = evidence_->events.operations();
    for (const TraceEvent& event : evidence_->events.direct())
      summary.direct_events.push_back(event_json(event));
    for (const TraceEvent& event : evidence_->events.select(kReportLinesMax))
      summary.relevant_events.push_back(event_json(event));
    summary.wait = evidence_->events.wait_began();
    if (summary.wait || evidence_->events.looks_back())
      summary.relevant = evidence_->events.moment();
  }
  summary.causality = options_.causality_json;
  const Status written =
      write_output_file("--report", debug_.report_file, timeline_->html(summary));
  if (!written) error_ = written.error().text;
}

}  // namespace lockstep::sim
