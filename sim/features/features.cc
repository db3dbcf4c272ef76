#include "sim/features/features.h"
#include <array>

namespace lockstep::sim {

// This is the order of listeners, workloads, drills and final checks, so it affects the trace. For
// example, the archive's last check needs the cluster that the backup's last check destroys.
std::span<const Feature> all_features() {
  static const std::array kFeatures = {
      raft_feature(),         loads_feature(),      admin_feature(),   keys_feature(),
      transactions_feature(), changes_feature(),    service_feature(), registers_feature(),
      sql_feature(),          client_feature(),     archive_feature(), backup_feature(),
      undo_feature(),         lifecycle_feature(),  storage_feature(), claims_feature(),
      descriptions_feature(), fixed_time_feature(), causes_feature(),
  };
  return kFeatures;
}

}  // namespace lockstep::sim
