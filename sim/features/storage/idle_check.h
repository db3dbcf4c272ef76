// The check that an idle cluster has released what its clients and its faults made it take: memory,
// temporary files, streams, suspended transactions, waiting requests, the WAL and the Raft log.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// Precondition: the world is healed, and its clients have stopped.
void judge_idle_cluster(World& world);

}  // namespace lockstep::sim
