// Drills of -auto-backup and -auto-restore, each on a bucket, a time line and clusters of its own.
// Nodes crash and the bucket fails while a restored cluster starts.
#pragma once

#include <string>

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// A cluster makes timestamped backups between its writes, and is lost. Each backup must remain, and
// its successor must start from the newest. It uses the trace, violations and node options of
// `site`.
void run_timestamp_drill(const BackupSite& site, Rng rng);

// Leadership moves during a slow upload. Once the successor has backed up a later commit, the
// backup must keep that commit.
void run_handover_drill(const BackupSite& site, Rng rng);

// A cluster with an empty database must leave a backup alone. Then the backup is damaged, renamed
// or made unreadable, and a new cluster must refuse to start rather than have other data.
void run_unusable_backup_drill(const BackupSite& site, Rng rng);

// A client writes as soon as a restoring cluster lets it, while the first leader may be stalled in
// its load, deposed and elected again. Neither that nor a restart may restore over a write.
void run_restore_race_drill(const BackupSite& site, Rng rng);

struct ArchivedCluster {
  std::string prefix;    // Of the archive in the bucket.
  std::string history;   // The one to restore, or "" if the restore has no choice.
  std::string query;     // One statement,
  std::string response;  // and the cluster's response to it in its latest archived state.
};

// A new cluster starts from a copy of the archive in `site.store`, and must give that response.
void run_archive_drill(const BackupSite& site, const ArchivedCluster& original, Rng rng);

}  // namespace lockstep::sim
