// A drill of the cluster settings that backups and the archive carry. It runs on a DrillSite, and
// compares what a client has set with what GET /settings of a recovered cluster returns.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// A cluster changes its settings while the bucket fails, leaders crash between two uploads, and
// retention deletes objects. No write follows the last change. The cluster is then recovered from
// its backup, and from its archive at the end, an index or a time, possibly at a lower cluster
// version. Each node must have the settings of that point when it first is ready.
void run_settings_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
