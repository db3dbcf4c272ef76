// StoreRetentionOracle checks the archive and the backup of an aged cluster: any moment of the last
// 24 hours can be restored, older objects are deleted, and bases and backups keep their schedule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "node/archive/objects.h"
#include "sim/soak/aged_cluster.h"

namespace lockstep::sim {

class StoreRetentionOracle {
 public:
  explicit StoreRetentionOracle(AgedCluster& cluster)
      : cluster_(cluster), rng_(cluster.world.rng().derive("aged store oracle")) {}

  // Looks at the names of the objects, and at the backup if it has changed.
  void check_schedule();
  // Restores a drawn moment of the window, often its very beginning. Precondition: the cluster has
  // settled after its last write, and the ledger has a commit.
  void check_restore();

 private:
  void check_objects(const std::vector<node::ObjectName>& objects);
  void check_backup();
  [[nodiscard]] TimePoint draw_moment();

  AgedCluster& cluster_;
  Rng rng_;
  std::optional<TimePoint> backup_created_;
  std::int64_t backup_id_ = 0;
};

}  // namespace lockstep::sim
