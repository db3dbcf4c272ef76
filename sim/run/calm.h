// A calm period in the middle of a run. A node that is stuck must show there, before a later fault
// restarts it.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Heals all faults, requires every node to apply a new write while the clients go on, and lets
// messages be lost again. The caller injects no fault meanwhile. False: it reported a violation.
bool run_calm_period(World& world);

}  // namespace lockstep::sim
