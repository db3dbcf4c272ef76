// Drills in which a recovery has several candidates, each on a DrillSite. Their oracles compare
// what a restored cluster returns with the tables that clients created. They use the trace,
// violations and node options of `site`.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// A staging copy that has only -auto-restore must write nothing to the bucket. Another one shares
// production's archive, and outlasts the retention while production is idle. Neither a recovery nor
// a verification may then take the copy, and production's successor must be recoverable again.
void run_staging_drill(const BackupSite& site, Rng rng);

// A staging copy shares the name of production's backups, and uploads last. A recovery must not
// take its backup. If production uploads last under a name without timestamps, a recovery must take
// that, and later the backup of production's successor.
void run_shared_backup_drill(const BackupSite& site, Rng rng);

// A cluster makes timestamped backups while its clock runs ahead for a time. Such a backup must
// pass no check of its age, and win no restore over a later one, also once its time has come.
void run_clock_drill(const BackupSite& site, Rng rng, bool may_list);

}  // namespace lockstep::sim
