// The preference drill sets preferred leaders, and checks the promises of
// docs/operations/cluster.md under crashes, partitions, stalls and steady writes: the best healthy
// voter leads in time and not too early, its transfer loses nothing, and pauses last and double.
// Its oracle uses the nodes' status, the TimeoutNow messages and the clients' responses.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// It needs three voters at cluster version 3, and the limits of production.
void run_preference_drill(World& world);

}  // namespace lockstep::sim
