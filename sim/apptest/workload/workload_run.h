// Runs a workload file in place of the built-in clients, for a seed or for a plan. The cluster, the
// faults and the oracles of consensus and storage are those of an ordinary seed.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "sim/apptest/workload/workload_file.h"
#include "sim/run/run.h"
#include "sim/run/user_workload.h"

namespace lockstep::sim {

class FileWorkload final : public UserWorkload {
 public:
  // Precondition: the file has a transaction.
  explicit FileWorkload(WorkloadFile file) : file_(std::move(file)) {}

  // Deterministic, like run_seed(). The report's warnings are the transactions that never
  // succeeded.
  [[nodiscard]] SeedReport run(std::uint64_t seed, const RunOptions& options) const;

  void adapt(Swarm& swarm) const override;
  std::unique_ptr<UserClients> new_clients(World& world, PlanRecorder* recorder) const override;
  [[nodiscard]] bool is_same_invariant(const Violation& one, const Violation& other) const override;
  [[nodiscard]] Status check_plan(const Plan& plan) const override;

 private:
  WorkloadFile file_;
};

}  // namespace lockstep::sim
