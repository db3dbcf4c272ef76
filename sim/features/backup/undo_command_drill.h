// Runs the steps of `lockstep restore --cluster` (restore/undo/undo.h) against a cluster and its
// archive, with writes during the undo, crashes of the leader, outages of the bucket and lost
// responses. Plain SQLite, which gets the same writes without the mistake, has the right rows.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

void run_undo_command_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
