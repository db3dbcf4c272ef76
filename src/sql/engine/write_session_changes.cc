// How a write session stores the changes that it has captured (sql/changes/change_log.h).
#include <string>
#include <utility>

#include "sql/engine/write_session.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {

// The log limits its own size by the disk quota, so that it never fails a write that fits. Near the
// quota SQLite's limit is therefore lifted, until prepare_for() sets it again.
Status WriteSession::store_changes(Batch& batch) {
  if (!change_log_->has_work(context_.changes)) return {};
  TRY(ignore_references_to_keys());
  TRY(begin());
  const std::uint64_t pages_needed = std::uint64_t{context_.overlay.pages()} +
                                     static_cast<std::uint64_t>(context_.options.cache_pages) +
                                     context_.changes.bytes() / 1024 + 64;
  if (pages_max_ && pages_needed > *pages_max_) {
    pages_max_.reset();
    TRY(connection_->exec("PRAGMA max_page_count=4294967294"));
  }
  ChangeLog::Commit stored{.at = batch.at, .stamp = batch.stamp, .pages_max = batch.room.pages_max};
  if (!change_log_->is_loaded()) {
    // The batch's own statements have run by now, and may have created the first table.
    Page first;
    TRY(context_.overlay.read_old_page(1, first));
    stored.is_first_schema = big32(first.data() + kSchemaCookieAt) == 0;
  }
  TRY_ASSIGN(batch.change_row, change_log_->write(context_.changes, stored, batch.warnings));
  return commit();
}

}  // namespace lockstep::sql
