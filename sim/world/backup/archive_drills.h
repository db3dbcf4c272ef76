// Drills of the archive in situations that random faults rarely produce. Each runs on a DrillSite,
// and uses the trace, violations and node options of `site`. Their oracles open restored files with
// plain SQLite, and compare them with the tables and indexes that a client was told.
#pragma once

#include "base/rng.h"
#include "sim/world/backup/side_cluster.h"

namespace lockstep::sim {

// During an outage of the bucket, a node that has compacted the backlog becomes the leader. Another
// node must upload the backlog, so that every commit can be restored.
void run_backlog_drill(const BackupSite& site, Rng rng);

// An object of an idle cluster is deleted or corrupted. A verification must report that, the leader
// must make the latest state restorable again, and its status must not promise the lost period.
void run_damage_drill(const BackupSite& site, Rng rng);

// -auto-restore with an index or a time must give the data and settings of that point. Without one,
// it must not take a later cluster that started with an empty database.
void run_restore_point_drill(const BackupSite& site, Rng rng);

// A cluster with an archive and backups goes back to an old copy of all its disks, and writes other
// data at the same indexes. Both versions must stay restorable, and the new one is the default.
void run_old_disks_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
