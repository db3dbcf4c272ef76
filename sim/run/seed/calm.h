// A calm period in the middle of a run. A node that is stuck must show there, before a later fault
// restarts it.
#pragma once

#include "sim/run/seed/nemesis.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Heals all faults, requires every node to apply a new write while the clients go on, and lets the
// nemesis resume until `faults_end`. Reports to world.violations().
void run_calm_period(World& world, Nemesis& nemesis, TimePoint faults_end);

}  // namespace lockstep::sim
