// Drills in which a cluster's ID or configuration no longer says which data is the right one. Each
// runs on a DrillSite.
#pragma once

#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// A staging cluster runs on a copy of production's disks, with its archive or its backup target.
// Both must warn, and a recovery must refuse until the operator has stopped the copy and deleted
// the record.
void run_clone_drill(const BackupSite& site, Rng rng);
// What a deposed leader had uploaded arrives again, after its successor's uploads. A recovery must
// still succeed.
void run_late_upload_drill(const BackupSite& site, Rng rng);
// "history" stays in the configuration after a recovery. The next one must not return to that
// history.
void run_forgotten_history_drill(const BackupSite& site, Rng rng);
// A bit flips in the record of a backup, in the log of a node whose snapshot has every write.
void run_damaged_record_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
