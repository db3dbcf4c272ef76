// The oracle of the generated programs. Plain SQLite runs each unit alone, as its client wrote it,
// in the order of the log. The leader supplies that order, times, random seeds and the keys of
// concurrent mode. Every row, count and error must be the one that the client saw, and a unit
// without an entry must match a state that its read level allows.
#pragma once

#include "sim/features/sql/client_sql.h"
#include "sim/features/sql/unit.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {

// A unit has had an effect if it has changed the result of one of the queries in `contents`.
void judge_units(World& world, const Units& units, const StatementList& contents);

}  // namespace lockstep::sim::generated
