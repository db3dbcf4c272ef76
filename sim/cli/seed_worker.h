// SeedWorker: what a worker process of a sweep does with each seed. It runs the seed, writes the
// trace and the histories, serves --at and --report, and collects the evidence in the replay of a
// failure.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>

#include "sim/cli/options.h"
#include "sim/faults/recorder.h"
#include "sim/report/cluster_state.h"
#include "sim/report/failure_report.h"
#include "sim/report/timeline.h"
#include "sim/run/run.h"

namespace lockstep::sim {

class SeedWorker {
 public:
  // Ends the process with this report in the middle of a run. It does not return.
  using Exit = std::function<void(const SeedReport&)>;

  // Call it before standard error is redirected, because --verbose writes there.
  SeedWorker(const SimOptions& options, Exit exit);

  SeedReport run(std::uint64_t seed);
  // For a fatal signal: the report of the run so far, or nothing between two runs.
  std::optional<SeedReport> interrupted();
  // Writes the client histories of the run so far, if the options ask for them.
  void save_histories() const;

 private:
  SeedReport run_once(const RunOptions& run);
  [[nodiscard]] std::string name() const;
  void watch(World& world);
  void prepare(World& world) const;
  void on_event(const TraceEvent& event);
  void stop_trace();
  void before_step(TimePoint next);
  void show_state(TimePoint time);
  SeedReport report_so_far();
  void finish(SeedReport& report, bool complete);
  void write_page(const SeedReport& report, bool complete);

  const SimOptions& options_;
  const DebugOptions& debug_;
  Exit exit_;
  std::FILE* trace_ = nullptr;  // Stays open until the process ends.
  std::string error_;
  std::uint64_t seed_ = 0;
  LiveRun live_;
  PlanRecorder recorder_;
  ClusterState cluster_;
  std::optional<Evidence> evidence_;
  std::optional<Timeline> timeline_;
};

}  // namespace lockstep::sim
