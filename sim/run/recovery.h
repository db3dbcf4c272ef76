// A cluster recovers from its faults in two steps. Odd limits may fail any one request, but most
// limits change only with a restart, and a restart would hide a stuck node or a leak.
//
// 1. With its limits, the cluster must converge, commit a write through each node after any
//    number of attempts, stop appending, and release what its clients made it take.
// 2. A safety run then restarts all nodes with the production values of the limits that delay or
//    refuse requests. The final checks that follow may demand success.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Returns false after a violation. Precondition: the world is healed, and the clients have stopped.
bool recover_from_faults(World& world);

}  // namespace lockstep::sim
