// The stall drill keeps nodes from applying their logs for longer than
// any random fault does, with a stalled worker or a full disk, and changes the leader meanwhile.
// ReadinessOracle judges which nodes are ready, and linearizable reads at the stalled follower must
// return the latest write.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Precondition: there are at least three voters, so that the leader commits beside a full disk.
void run_stall_drill(World& world);

}  // namespace lockstep::sim
