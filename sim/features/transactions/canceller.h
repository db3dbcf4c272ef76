// An operator who cancels the writes of the Hrana clients with DELETE /statements/ID, so that a
// stream loses the writer, or its place in the queue, while its leader stays.
#pragma once

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim::hrana {

// Lists the leader's statements within the next millisecond, and cancels those of this workload.
// The clients of the cancelled statements check the outcome.
void cancel_writes_soon(World& world, Rng& rng);

}  // namespace lockstep::sim::hrana
