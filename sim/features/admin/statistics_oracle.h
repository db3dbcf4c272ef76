// The oracle of the statement statistics (docs/reference/statement-statistics.md).
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

// While the faults last, checks that each node's statistics keep their bound, show no literal, and
// charge no more time on the writer than has passed.
void watch_statistics(World& world);
// Makes those checks once.
void inspect_all_statistics(World& world);

// In a cluster without faults, sends known statements, and compares GET /top with what it sent.
// It creates a table, so it comes after the checks of the database.
void run_statistics_drill(World& world);

}  // namespace lockstep::sim
