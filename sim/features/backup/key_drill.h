// A cluster with an encrypted archive and encrypted backups rotates its key, starts with a wrong
// one, and gives the old ones up for lost. The oracle reads the key of each object from its stored
// bytes, and compares what restored clusters return with the tables that clients created.
#pragma once

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// It runs on a DrillSite, and uses the trace, violations and node options of `site`.
void run_key_drill(const BackupSite& site, Rng rng);

}  // namespace lockstep::sim
