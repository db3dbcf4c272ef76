// Drills of the archive in situations that random faults rarely produce. Each runs on a DrillSite,
// and uses the trace, violations and node options of `site`. Their oracles open restored files with
// plain SQLite, and compare them with the tables and indexes that a client was told.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// During an outage of the bucket, a node that has compacted the backlog becomes the leader. Another
// node must upload the backlog, so that every commit can be restored.
void run_backlog_drill(const BackupSite& site, Rng rng);

// Every node gives up the backlog. A restore to a point in the gap must fail rather than give
// another state, and a verification must report the gap.
void run_gap_drill(const BackupSite& site, Rng rng);

// The leader crashes while it copies a base during writes, and the next one finishes that base.
void run_resumed_base_drill(const BackupSite& site, Rng rng);

// An object of an idle cluster is deleted or corrupted. A verification must report that, the leader
// must make the latest state restorable again, and its status must not promise the lost period.
void run_damage_drill(const BackupSite& site, Rng rng);

// An idle cluster outlasts two retention periods. It must read its base back, but not too often.
void run_read_back_drill(const BackupSite& site, Rng rng);

// A busy cluster outlasts its retention period, while its second base may be corrupt. The oldest
// commit of that period must be restorable at all times.
void run_retention_drill(const BackupSite& site, Rng rng);

// -auto-restore with an index or a time must give the data and settings of that point. Without one,
// it must not take a later cluster that started with an empty database.
void run_restore_point_drill(const BackupSite& site, Rng rng);

// A cluster with an archive and backups goes back to an old copy of all its disks, and writes other
// data at the same indexes. Both versions must stay restorable, and the new one is the default.
void run_old_disks_drill(const BackupSite& site, Rng rng);

// Two copies of one cluster's disks continue the same history. A restore must not choose between
// their entries.
void run_forked_history_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
