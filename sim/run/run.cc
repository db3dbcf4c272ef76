#include "sim/run/run.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include "sim/clients/client.h"
#include "sim/clients/drills/drills.h"
#include "sim/clients/final/final_record.h"
#include "sim/clients/final/finale.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/recorder.h"
#include "sim/machine/util/exclusion_counts.h"
#include "sim/run/calm.h"
#include "sim/run/plan_settings.h"
#include "sim/run/recovery.h"
#include "sim/run/workloads.h"
#include "sim/world/feature.h"
#include "sim/world/instruments/error_counts.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kFormBound = seconds(20);
constexpr Duration kLoadMax = seconds(10);  // after the end of the faults

using Clients = std::vector<std::unique_ptr<Client>>;

bool all_idle(const Clients& clients) {
  return std::ranges::all_of(clients, [](const auto& client) { return client->is_idle(); });
}

// How long clients may need that ask for the last time after so long.
Duration idle_bound(const Swarm& swarm, Duration last) {
  return last + swarm.client_timeout + interactive_bound(swarm) + seconds(1);
}

// Requests of workloads are counted only while faults are injected.
void record_marker(PlanRecorder* recorder, Verb marker) {
  if (recorder == nullptr) return;
  recorder->add({.verb = marker});
  recorder->count_requests(marker == Verb::ready);
}

void pause_faults(World& world, Nemesis& nemesis, TimePoint end, PlanRecorder* recorder) {
  record_marker(recorder, Verb::calm);
  nemesis.stop();
  if (run_calm_period(world)) nemesis.resume(end);
  if (recorder != nullptr) recorder->count_requests(true);
}

void start_workloads(std::uint64_t seed, World& world, PlanRecorder* recorder) {
  for (const std::string_view name : workloads_of(seed, world.swarm())) {
    PlanStep step{.verb = Verb::workload, .name = std::string(name)};
    if (recorder != nullptr) recorder->add(step.set(Param::length, world.swarm().safety));
    find_workload(name)->start(world, world.now() + world.swarm().safety);
  }
}

// In every other run the clients go on for a while after the faults have ended: a cluster has to
// come to itself under load.
void safety_phase(World& world, Nemesis& nemesis, Record& record, Clients& clients,
                  PlanRecorder* recorder) {
  const Swarm& swarm = world.swarm();
  const TimePoint end = world.now() + swarm.safety;
  if (!swarm.faults_from_start) nemesis.start(end);
  Rng rng = world.rng().derive("load at the end");
  const bool goes_on = rng.chance(1, 2);
  const Duration load = goes_on ? Duration(rng.below(static_cast<std::uint64_t>(kLoadMax.count())))
                                : Duration::zero();
  for (std::size_t i = 0; i < swarm.clients; ++i) {
    clients.push_back(std::make_unique<Client>(world, record, i, recorder));
    clients.back()->start(end + load);
  }
  if (swarm.has_calm && !swarm.faults_from_start) {
    world.run_for(Duration(rng.below(static_cast<std::uint64_t>(swarm.safety.count()))));
    if (!world.violations().any()) pause_faults(world, nemesis, end, recorder);
  }
  if (goes_on)
    world.run_for(end - std::min(end, world.now()));
  else
    world.run_until([&clients] { return all_idle(clients); },
                    idle_bound(swarm, end - std::min(end, world.now())));
}

}  // namespace

LiveRunScope::LiveRunScope(LiveRun* live, World& world, std::function<Record()> record)
    : live_(live) {
  if (live_ == nullptr) return;
  live_->world = &world;
  live_->record = std::move(record);
}

LiveRunScope::~LiveRunScope() {
  if (live_ == nullptr) return;
  if (live_->on_end) live_->on_end();
  // Destroying the nodes is not part of the run.
  live_->world->trace().set_sink(nullptr);
  live_->world = nullptr;
  live_->record = nullptr;
}

std::string describe_settings(const Swarm& swarm) {
  Plan plan;
  store_settings(swarm, plan);
  std::string text = "\nvaried:";
  for (const PlanSetting& each : plan.settings)
    text +=
        " " + each.name + "=" +
        (each.is_duration ? plan_duration_text(Duration(each.value)) : std::to_string(each.value));
  return text;
}

std::string run_name(const SeedReport& report) {
  return report.is_replay ? "the plan" : "seed " + std::to_string(report.seed);
}

SeedReport run_seed(std::uint64_t seed, const RunOptions& options) {
  reset_exclusion_counts();
  Swarm swarm = draw_sweep_swarm(seed);
  swarm.safety *= options.scale;
  SeedReport report;
  report.seed = seed;
  report.swarm = describe(swarm);
  if (const auto names = workloads_of(seed, swarm); !names.empty())
    report.swarm += fmt::format("\nworkloads: {}", fmt::join(names, ", "));
  World world(seed, std::move(swarm), options.events);
  PlanRecorder* const recorder = options.recorder;
  if (recorder != nullptr) {
    Plan plan{.noise = seed};
    store_settings(world.swarm(), plan);
    recorder->begin(world, std::move(plan));
  }
  Nemesis nemesis(world, recorder);
  Record record;
  Clients clients;
  const LiveRunScope live(options.live, world,
                          [&] { return final_record(world, record, clients); });
  if (options.watch) options.watch(world);
  nemesis.begin_founding();
  world.start();
  if (world.swarm().faults_from_start) nemesis.start(world.now() + world.swarm().safety);
  const bool is_set_up = form_cluster(world);
  if (is_set_up && !world.violations().any()) {
    record_marker(recorder, Verb::ready);
    start_workloads(seed, world, recorder);
    const auto started = workloads_of(seed, world.swarm());
    for (std::size_t i = 0; const std::string_view name : workload_names())
      report.coverage.workloads[i++] =
          static_cast<std::uint64_t>(std::ranges::count(started, name));
    for (const Feature& feature : all_features())
      if (feature.disturb != nullptr && !world.violations().any())
        feature.disturb(world, recorder, world.now() + world.swarm().safety);
    safety_phase(world, nemesis, record, clients, recorder);
  }
  if (!world.violations().any()) {
    // A cluster that has not formed in time is healed before its faults are over.
    nemesis.stop();
    record_marker(recorder, Verb::heal);
    world.heal();
    world.run_until([&clients] { return all_idle(clients); }, idle_bound(world.swarm(), kLoadMax));
    finish_run(world, record, is_set_up, report);
  }
  if (options.record) options.record(final_record(world, record, clients));
  report.counts = record.counts;
  complete_report(world, nemesis, report);
  if (report.violation) report.swarm += describe_settings(world.swarm());
  if (recorder != nullptr) add_recording(*recorder, report);
  return report;
}

bool form_cluster(World& world) {
  if (world.swarm().faults_from_start) return set_up(world, world.swarm().safety / 2);
  // Legal: not formed in time. The network may be that bad; the finale, without faults, insists.
  if (!world.run_until([&world] { return world.converged(); }, kFormBound)) return false;
  return set_up(world, kFormBound);
}

void finish_run(World& world, Record& record, bool is_set_up, SeedReport& report) {
  if (!recover_from_faults(world)) return;
  run_finale(world, record, is_set_up);
  if (!world.violations().any()) judge_histories(world, record, &report.staleness);
  for (const auto& check : world.final_checks)
    if (!world.violations().any()) check();
  run_drills(world);
  for (const Feature& feature : all_features())
    if (feature.finish != nullptr && !world.violations().any()) feature.finish(world);
}

void add_recording(const PlanRecorder& recorder, SeedReport& report) {
  report.recording = plan_text(recorder.plan(TimePoint(report.virtual_time)));
  report.checkpoints = recorder.checkpoints();
}

void complete_report(World& world, Nemesis& nemesis, SeedReport& report) {
  report.strikes = nemesis.strikes();
  report.coverage.faults = nemesis.finish();
  complete_report(world, report);
}

void complete_report(World& world, SeedReport& report) {
  report.hash = world.trace().hash();
  report.events = world.queue().events_run();
  report.leaders = world.raft_oracle().leaders().size();
  report.coverage.signs = world.trace().signs();
  report.coverage.instruments = world.instruments().counts();
  report.coverage.judged = world.violations().judged();
  report.coverage.allowances = exclusion_counts();
  report.coverage.errors = world.part<ErrorFindings>().counts;
  report.entries = world.raft_oracle().committed().size();
  for (std::size_t i = 0; i < world.size(); ++i)
    for (std::size_t what = 0; what < kRefusals; ++what)
      report.coverage.refusals[what] += world.machine(i).disk().refusals()[what];
  report.virtual_time = world.now().time_since_epoch();
  report.violation = world.violations().first();
  if (report.violation && report.violation->rule.empty()) report.violation.reset();  // Given up.
  if (report.violation)
    report.causes =
        world.part<ErrorFindings>().causes(report.violation->rule, report.violation->when);
}

}  // namespace lockstep::sim
