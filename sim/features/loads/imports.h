// The imports at the end of a run. An operator loads foreign files and dumps, intact and damaged,
// and undoes a mistake, while nodes crash and pause. After each load, backups of the replicas must
// hold what plain SQLite makes of the source; after a refusal, what they held before.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// It replaces the workload's tables, and reports to world.violations().
// Precondition: the faults have ended, and the clients have stopped.
void run_imports(World& world);

}  // namespace lockstep::sim
