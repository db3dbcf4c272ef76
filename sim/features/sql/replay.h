// Replay: the committed entries once more, one by one, in a database of their own. It must come to
// the hash that the nodes have, and to the very answers that clients were given; and plain SQLite
// must agree (sim/oracles/differential.h).
#pragma once

#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A workload calls this if its streams send idempotency keys, which the leader does not report.
void expect_keys_on_streams(World& world);

// Reports to world.violations(). Precondition: the cluster has converged.
void judge_replay(World& world, const Record& record);

}  // namespace lockstep::sim
