// Checks the times that scripts have seen and stored against each other, against the order of their
// commits, and against the leaders' clocks.
#pragma once

#include "sim/features/fixed_time/script.h"
#include "sim/world/world.h"

namespace lockstep::sim::fixed_time {

// Precondition: the scripts have ended, and the cluster has converged.
void judge_times(World& world, const Scripts& scripts);

}  // namespace lockstep::sim::fixed_time
