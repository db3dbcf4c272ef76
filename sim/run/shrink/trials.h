// Trials: runs variants of a failing plan in worker processes, and says which of them fail in the
// same way. The results do not depend on the number of workers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bugs.h"
#include "base/result.h"
#include "sim/plan/plan.h"
#include "sim/run/run.h"

namespace lockstep::sim {

class UserWorkload;

struct Trial {
  Plan plan;
  std::optional<Duration> give_up = {};  // As for run_plan().
  bool without_bug = false;
};

// A plan that fails, and its run.
struct FailingPlan {
  Plan plan;
  SeedReport run;
};

class Trials {
 public:
  using Job = std::function<SeedReport(std::uint64_t number, const RunOptions& options)>;
  // Runs the jobs with the numbers below `count`, each with a recorder and in a process that may
  // crash. Calls `each` in the order of the numbers, which are in SeedReport::seed, until it
  // returns false.
  using Workers = std::function<void(std::uint64_t count, const Job& job,
                                     const std::function<bool(const SeedReport&)>& each)>;

  // `failure` has the violation to look for, and `bug` is the injected bug that it had. `workload`
  // is null for the built-in workloads, and otherwise outlives this object.
  Trials(Workers workers, Bug bug, SeedReport failure, const UserWorkload* workload = nullptr);

  // Calls `each` for the trials in their order, until it returns false.
  void run(const std::vector<Trial>& trials,
           const std::function<bool(std::size_t index, const SeedReport& report)>& each);
  SeedReport run(Trial trial);
  // It is the same invariant at the same place; for a crash, also the same signal and message.
  [[nodiscard]] bool fails_alike(const SeedReport& report) const;
  // Turns the failing run into a plan that fails alike, with one step for each fault and operation
  // that took place. `original` repeats that run.
  Result<FailingPlan> record(const Job& original);

  [[nodiscard]] bool has_bug() const { return bug_ != Bug::none; }
  [[nodiscard]] std::size_t runs() const { return runs_; }
  [[nodiscard]] Duration cpu_time() const { return cpu_time_; }

 private:
  Workers workers_;
  Bug bug_;
  SeedReport failure_;
  const UserWorkload* workload_;
  std::size_t runs_ = 0;
  Duration cpu_time_{};
};

// The plan that a run with a recorder has written.
Plan recording_of(const SeedReport& report);

}  // namespace lockstep::sim
