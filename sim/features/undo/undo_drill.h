// The undo drill reverses a generated commit on a generated schema, with generated writes before
// and after the preview. A model of the table in docs/operations/undo.md checks each row. Faults
// and full-text indexes are left to sim/features/undo/commit_undo.h.
#pragma once

#include "sim/world/world.h"

namespace lockstep::sim {

void run_undo_drill(World& world);

}  // namespace lockstep::sim
