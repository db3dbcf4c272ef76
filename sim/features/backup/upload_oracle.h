// UploadOracle opens the automatic backups of a cluster. A label is only the leader's claim: each
// upload must hold the committed state at the index that its label names, and whenever a leader
// reports that nothing is left to back up, an earlier upload must hold the state that it has
// applied. BackupOracle compares the files at the end of the run.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "sim/oracles/backup_oracle.h"

namespace lockstep::sim {

class UploadOracle {
 public:
  struct Upload {
    BackupForm form;
    std::string bytes;
    // These are from its label. An ID that ends with '+' admits later writes than `index`.
    std::string cluster;
    std::string id;
    LogIndex index;
  };

  // `violations` outlives it.
  explicit UploadOracle(Violations& violations) : violations_(violations) {}

  // A new backup has reached the bucket, when the log was committed up to `committed`.
  void stored(TimePoint now, Upload upload, LogIndex committed);
  // `leader` reports a current backup. The ID of its state selects the upload that is compared.
  void claimed(TimePoint now, std::string_view leader, const std::string& cluster,
               const std::string& id, LogIndex applied);
  // Checks the uploads and claims of the cluster whose committed log this is.
  void judge(TimePoint now, const std::string& cluster, const EntryAt& log,
             const sql::DatabaseOptions& options);

 private:
  Violations& violations_;
  std::map<std::string, BackupOracle> by_cluster_;
  std::map<std::string, Upload> newest_by_id_;
  std::set<std::pair<std::string, LogIndex>> claims_;  // By the ID and the applied index.
};

}  // namespace lockstep::sim
