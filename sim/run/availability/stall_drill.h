// The stall drill follows the end of a run. It keeps nodes from applying their logs for longer than
// any random fault does, with a stalled worker or a full disk, and changes the leader meanwhile.
// ReadinessOracle judges which nodes are ready, and linearizable reads at the stalled follower must
// return the latest write.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Runs in some of the seeds that have faults. Precondition: the world is healed.
void run_stall_drill(World& world);

}  // namespace lockstep::sim
