// The preference drill sets preferred leaders at the end of a run, and checks the promises of
// docs/operations/cluster.md under crashes, partitions, stalls and steady writes: the best healthy
// voter leads in time and not too early, its transfer loses nothing, and pauses last and double.
// Its oracle uses the nodes' status, the TimeoutNow messages and the clients' responses.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Runs in a share of the seeds that have three voters at cluster version 3.
void run_preference_drill(World& world);

}  // namespace lockstep::sim
