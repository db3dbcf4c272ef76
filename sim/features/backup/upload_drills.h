// Drills of when -auto-backup uploads, and of what it may replace. Each runs on a DrillSite, and
// uses the trace, violations and node options of `site`. Their oracles compare the responses that a
// client got with what plain SQLite finds in the bucket.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// A client writes during slow uploads, an outage and a restart. Each commit must be in the backup
// within one interval plus the upload time, or the leader must be overdue, and `up_to_date_at` must
// never cover a commit that the backup lacks. A change of the settings must be backed up too.
void run_schedule_drill(const BackupSite& site, Rng rng);

// A leader is cut off from its peers after it has copied the database, and reaches the bucket only
// after its successor has uploaded. It must not replace that backup.
void run_deposed_leader_drill(const BackupSite& site, Rng rng);

// A cluster goes back to old disks, and makes no backup until it has passed the term and index of
// the stored one. That backup must be kept.
void run_repeated_term_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
