// ArchivedStates: the states of a running cluster as its own archive has them. All calls block.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "host/archive/restore_output.h"
#include "node/recovery/later_commits.h"

namespace lockstep::host {

class ArchivedStates {
 public:
  // `archive` outlives it.
  ArchivedStates(OpenArchive& archive, std::string cluster, Duration wait)
      : archive_(archive), cluster_(std::move(cluster)), wait_(wait) {}

  // Whether the archive has any object of the cluster.
  Result<bool> exist();
  // Waits until the cluster's newest history can restore `index`. Errc::timeout: the archive has
  // not grown for `wait`.
  Status wait_for(LogIndex index);

  // The rest need a successful wait_for(), of at least the indexes that they are given.
  [[nodiscard]] const std::string& history() const { return listing_->histories().back().name; }
  Result<node::RestoredDatabase> restore(LogIndex index, const std::string& path);
  // False if no entry in (after, last] changes a page. It reads only these entries.
  bool may_have_changes(LogIndex after, LogIndex last);
  // See node/recovery/later_commits.h.
  Result<node::LaterCommits> later_commits(LogIndex after, LogIndex last,
                                           const std::set<std::string>& watched,
                                           env::File& scratch);
  // See node/recovery/first_loss.h.
  Result<LogIndex> index_before_loss(LogIndex after, LogIndex last,
                                     const std::set<std::string>& tables, env::File& scratch);

 private:
  Status list();

  OpenArchive& archive_;
  const std::string cluster_;
  const Duration wait_;
  std::optional<node::ArchiveListing> listing_;
};

}  // namespace lockstep::host
