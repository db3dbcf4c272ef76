// From cluster version 3 on, the leader records the label of each automatic backup in the cluster's
// settings. A later leader then knows that the stored backup was made from its own log.
//
// The label alone cannot show that. Suppose that a cluster stops in term 2, its disks are copied,
// and it uploads index 7 in term 3. If the copies are put back, the cluster reaches index 7 and
// term 3 again, with other data.
//
// A missing record costs only a spare copy of the backup, so no upload depends on it. Event-loop
// thread only.
#pragma once

#include <optional>

#include "api/backup/backup_names.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

class BackupRecord {
 public:
  explicit BackupRecord(node::Node& node) : node_(node) {}

  // Whether the cluster records its backups, and this one is not the last that it recorded.
  [[nodiscard]] bool lacks(const BackupLabel& label) const;
  // Proposes the record, unless it exists or another is in flight. The caller repeats this at each
  // check. Precondition: the backup holds a state that this node's database has had.
  void add(const BackupLabel& label, TimePoint now);
  // Whether the next copy should wait. A record that commits during a copy looks like a write, so
  // each backup could cause another. The wait ends after a second even if nothing commits.
  [[nodiscard]] bool is_pending(TimePoint now) const;

 private:
  node::Node& node_;
  std::optional<TimePoint> proposed_at_;
  node::Lifeline life_;
};

}  // namespace lockstep::api
