// Applies log entries to the database by patching pages and appending them to the WAL. It runs no
// SQL. Only the holder of the writer lock may call it.
//
// Consecutive transactions of one entry each share a commit frame. The entries of a run
// (wire/page_entry.h) are staged in the WAL one by one, and readers see none of them before the
// last one has been applied.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "raft/messages.h"
#include "sql/pages/applied_pages.h"
#include "sql/pages/frame_map.h"
#include "sql/pages/wal_writer.h"
#include "wire/page_entry.h"

namespace lockstep::sql {

class PageApplier {
 public:
  // Both outlive it.
  PageApplier(AppliedPages& applied, WalWriter& wal) : applied_(applied), wal_(wal) {}

  // Applies at least the first entry, and returns how many it applied. Failures are those of
  // Database::apply().
  Result<std::size_t> apply(std::span<const raft::Entry> entries);
  [[nodiscard]] bool is_in_run() const { return run_.has_value(); }
  // The number of frames of the largest run that has committed since the WAL restarted.
  [[nodiscard]] std::uint64_t largest_run() const { return largest_run_; }

 private:
  struct Run {
    Term term;
    PageDigest digest;
    FrameMap frames;  // Of the pages that the run has changed.
  };

  Result<std::size_t> apply_transactions(std::span<const raft::Entry> entries);
  Status apply_in_run(const raft::Entry& entry, const wire::PageEntry& decoded);
  // Adds the entry's pages to `changed` if it fits the database whose digest is `before`.
  Result<PageDigest> patch(LogIndex index, const wire::PageEntry& entry,
                           std::optional<PageDigest> before, PageMap& changed);
  Status read(std::uint32_t number, const PageMap& changed, Page& page);
  Status stage(const PageMap& changed, std::uint32_t commit_pages);
  Status commit(const PageState& state, PageMap& changed);

  AppliedPages& applied_;
  WalWriter& wal_;
  std::optional<Run> run_;
  std::uint64_t largest_run_ = 0;
};

}  // namespace lockstep::sql
