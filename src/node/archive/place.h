// ArchivePlace is the archive as one job on a store worker sees it. Its calls block, and their
// memory does not depend on the number of log objects. Listings may lack objects that exist.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/object_store.h"
#include "node/archive/objects.h"
#include "node/archive/settings_record.h"
#include "node/common/lineage.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

// The names of objects that are known to be corrupt.
using CorruptObjects = std::set<std::string>;

class ArchivePlace {
 public:
  // Returning false ends the listing.
  using Visitor = std::function<bool(const ObjectName&)>;

  // Once `demand` has ended, calls fail with Errc::cancelled.
  ArchivePlace(env::ObjectStore& store, const std::string& prefix, const sql::Demand& demand)
      : store_(store), prefix_(prefix), demand_(demand) {}

  Status put(const ObjectName& name, std::string_view bytes);
  Status remove(const ObjectName& name);
  // Returns nullopt if the object is absent.
  Result<std::optional<env::ObjectInfo>> stat(const ObjectName& name);
  // Returns the body, or nullopt if the object is absent or corrupt.
  Result<std::optional<std::string>> read(const ObjectName& name);
  // Likewise for the state in a `base`, `start` or `log` object.
  Result<std::optional<ArchivedState>> read_state(const ObjectName& name);

  Status put(const SettingsRecord& record);
  Status remove(const SettingsRecord& record);
  // It lists once.
  Result<std::vector<SettingsRecord>> settings_records(const std::string& history);

  // For the objects of cluster_marks.h. One that is absent, damaged or has an unknown key is empty.
  Status put_mark(std::string_view name, std::string_view text);
  Result<std::string> read_mark(std::string_view name);
  Result<bool> has_mark(std::string_view name);
  // See node/common/lineage.h. It lists once.
  Result<Lineage> read_lineage();
  Status record_notice(Lineage& lineage, const std::string& cluster, const std::string& other);
  // Whether a listing shows an object of the cluster with this ID.
  Result<bool> has_cluster(const std::string& cluster);

  Result<std::vector<std::string>> histories(ClusterId cluster);
  // Some servers list from the start of a prefix whatever key they are given. These two calls are
  // quick there too, but may miss something. The first finds at least one history for each first
  // digit of the suffix, and the second searches only the 5,000 indexes up to `near`.
  Result<std::vector<std::string>> most_histories(ClusterId cluster);
  Result<std::optional<ObjectName>> last_log_near(const std::string& history, LogIndex near);
  // Visits the objects of one kind in the order of their names, from the index `first` on.
  Status visit(const std::string& history, ObjectKind kind, LogIndex first, const Visitor& visitor);
  // Likewise for those whose name is greater than `after`.
  Status visit_after(const std::string& history, ObjectKind kind, const std::string& after,
                     const Visitor& visitor);
  // The last object of a kind that has few objects.
  Result<std::optional<ObjectName>> newest(const std::string& history, ObjectKind kind);
  // The log object that reaches furthest, among those that begin in [`low`, `high`). It searches
  // outwards from `near`, in a number of requests that is logarithmic in the distance.
  Result<std::optional<ObjectName>> last_log(const std::string& history, LogIndex low,
                                             LogIndex near, LogIndex high = {UINT64_MAX});
  // The parts of `base` from number 0 on, up to the first that is missing or corrupt.
  Result<std::vector<ObjectName>> parts_of(const ObjectName& base, const CorruptObjects& corrupt);

 private:
  [[nodiscard]] Status check_demand() const;
  Status list(const std::string& prefix, const std::string& after, const Visitor& visitor);

  env::ObjectStore& store_;
  const std::string& prefix_;
  const sql::Demand& demand_;
};

// The lowest index at which a log object that holds `index` can begin.
LogIndex earliest_object_start(LogIndex index);

}  // namespace lockstep::node
