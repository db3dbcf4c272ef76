// ArchivedStates: the states of a running cluster as its own archive has them. All calls block.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "restore/archive/archive_restore.h"
#include "restore/archive/later_commits.h"
#include "restore/undo/undo_host.h"

namespace lockstep::restore {

// Restores the selected state to the scratch file `name`, and shows the restore's warnings.
Result<ArchiveRestore> restore_to_scratch(const ArchiveSource& archive, const UndoHost& host,
                                          const ArchiveSelection& selection,
                                          const std::string& name);

class ArchivedStates {
 public:
  // `archive` and `host` outlive it.
  ArchivedStates(const ArchiveSource& archive, const UndoHost& host, std::string cluster,
                 Duration wait)
      : archive_(archive), host_(host), cluster_(std::move(cluster)), wait_(wait) {}

  // Whether the archive has any object of the cluster.
  Result<bool> exist();
  // Waits until the cluster's newest history can restore `index`. Errc::timeout: the archive has
  // not grown for `wait`.
  Status wait_for(LogIndex index);

  // The rest need a successful wait_for(), of at least the indexes that they are given.
  [[nodiscard]] const std::string& history() const { return listing_->histories().back().name; }
  Result<RestoredDatabase> restore(LogIndex index, const std::string& name);
  // False if no entry in (after, last] changes a page. It reads only these entries.
  bool may_have_changes(LogIndex after, LogIndex last);
  // See restore/archive/later_commits.h.
  Result<LaterCommits> later_commits(LogIndex after, LogIndex last,
                                     const std::set<std::string>& watched, env::File& scratch);
  // See restore/archive/first_loss.h.
  Result<LogIndex> index_before_loss(LogIndex after, LogIndex last,
                                     const std::set<std::string>& tables, env::File& scratch);

 private:
  Status list();

  const ArchiveSource& archive_;
  const UndoHost& host_;
  const std::string cluster_;
  const Duration wait_;
  std::optional<ArchiveListing> listing_;
};

}  // namespace lockstep::restore
