// The retry drill pauses the leader in the middle of a follower's transaction, so that the leader
// can get a statement and its retry together. A transaction that fits its record must survive that.
// One that does not may fail, but never commits in part. It then changes the leader under
// transactions whose size is at the limit of a record, or one byte above it.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

// Adds the drill to a seed, with the limits that it needs.
void add_retry_drill(Rng& rng, Swarm& swarm);
void run_retry_drill(World& world);

}  // namespace lockstep::sim
