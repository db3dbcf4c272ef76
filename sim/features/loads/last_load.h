// The last deed of a run with loads: a copy of the database takes its place, in pieces, while
// leaders die and disks fill up. What came of it is the same everywhere, and what the client was
// told. Writes are then sent again with their idempotency keys, which this rewind must have
// forgotten if it undid them, and which a load of another cluster's file must keep.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// After the finale, when nobody else writes; reports to world.violations().
void run_last_load(World& world);

}  // namespace lockstep::sim
