// An archive in an object store, as the commands that only read it see it. All calls block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "env/object_store.h"
#include "node/common/lineage.h"
#include "restore/archive/restore.h"

namespace lockstep::restore {

struct ArchiveSource {
  env::ObjectStore& store;
  std::string prefix;  // It ends with a slash.
  ProgressSink progress = {};
  // As RestoreHooks::expect, with the whole key.
  std::function<void(const std::string& key)> prefetch = {};

  // The results refer to this object.
  [[nodiscard]] ReadObject reader() const;
  [[nodiscard]] RestoreHooks hooks() const;
};

// The histories of an archive. A listing may lack objects, so this is the union of several.
class ArchiveListing {
 public:
  // Lists the histories whose names begin with `history`, and confirms the result by listing again:
  // all of a small archive, or the end of a large one. Errc::not_found: there is no such history.
  static Result<ArchiveListing> read(const ArchiveSource& source, std::string history);

  // Lists everything again, until that was done at least kListingAttempts times. Returns whether an
  // object was found that the histories had lacked, not counting log objects that were archived
  // meanwhile.
  Result<bool> complete();
  // From the oldest to the newest, and never empty. complete() invalidates references.
  [[nodiscard]] const std::vector<node::ArchiveHistory>& histories() const { return histories_; }

 private:
  ArchiveListing(const ArchiveSource& source, std::string history)
      : source_(source), history_(std::move(history)) {}

  Status add_listing(const std::string& prefix, const std::string& after);

  const ArchiveSource& source_;
  std::string history_;
  int listings_due_ = node::kListingAttempts - 1;  // For the next call of complete().
  std::vector<std::string> names_;                 // Sorted.
  std::vector<node::ArchiveHistory> histories_;
};

// Histories of one cluster, from the oldest to the newest. It is never empty.
using ClusterHistories = std::vector<const node::ArchiveHistory*>;

// The cluster that wrote last comes last.
std::vector<ClusterHistories> group_by_cluster(const std::vector<node::ArchiveHistory>& histories);
// One history with the objects of all. Where they have forked, reading its log fails.
node::ArchiveHistory merge_histories(const ClusterHistories& histories);
WallTime oldest_time(const node::ArchiveHistory& history);

// Whether two running clusters have had this ID (node/archive/clone_watch.h).
Result<bool> records_clone(const ArchiveSource& source, std::string_view cluster);
// What that means for each history of the cluster.
inline constexpr std::string_view kCloneWarning =
    "a copy of this cluster's disks has archived here too, so this history may hold the copy's "
    "writes, and may not be restorable beyond the copy's start. See \"Copies of a cluster\" in the "
    "manual";

// Errc::refused if the archive records a clone, unless `history` is long enough to choose between
// their histories.
Status check_not_cloned(const ArchiveSource& source, std::string_view cluster,
                        std::string_view history);

}  // namespace lockstep::restore
