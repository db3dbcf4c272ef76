// The oracle of the generated programs. Plain SQLite runs each unit alone, as its client wrote it,
// in the order of the log. Only that order is taken from the leader. Every row, count and error
// must be the one that the client saw, and a unit without an entry must match a state that its read
// level allows.
#pragma once

#include "sim/features/sql/unit.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {

void judge_units(World& world, const Units& units);

}  // namespace lockstep::sim::generated
