// One seed with the user's workload in place of the built-in clients. The cluster, the faults and
// the oracles of consensus and storage are those of an ordinary seed.
#pragma once

#include <cstdint>

#include "sim/run/seed/run.h"
#include "sim/workload/workload_file.h"

namespace lockstep::sim {

// Deterministic, like run_seed(). Precondition: the workload has a transaction. The
// report's warnings are the transactions that never succeeded.
SeedReport run_workload_seed(const WorkloadFile& workload, std::uint64_t seed,
                             const RunOptions& options);

}  // namespace lockstep::sim
