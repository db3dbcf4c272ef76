#include "sql/changes/change_log.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/exec/own_tables.h"
#include "sql/util/file_layout.h"
#include "sql/util/row_values.h"

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kCommitBytesMax = std::uint64_t{128} << 20U;
// What a row takes besides its events.
constexpr std::int64_t kRowOverhead = 32;
// A batch removes at most this much more than it adds, so no write waits for a large removal.
constexpr Tunable<std::int64_t> kRemovalBytesMax{"change_log_removal_bytes",
                                                 std::int64_t{1} << 20U};
// Removal starts at a limit and goes this fraction of it further, so that few batches pay for it.
constexpr Tunable<std::int64_t> kSlackDivisor{"change_log_slack_divisor", 64};
constexpr Tunable<std::int64_t> kSlackBytesMax{"change_log_slack_bytes", std::int64_t{64} << 10U};
// The log takes at most this fraction of the disk quota.
constexpr Tunable<std::int64_t> kQuotaDivisor{"change_log_quota_divisor", 8};

std::int64_t stored_size(const std::vector<std::string>& parts) {
  std::int64_t bytes = 0;
  for (const std::string& part : parts) bytes += std::ssize(part) + kRowOverhead;
  return bytes;
}

std::int64_t as_column(std::uint64_t value) {
  return static_cast<std::int64_t>(value);
}

}  // namespace

std::uint64_t commit_bytes_max(const CaptureOptions& options) {
  return std::min(kCommitBytesMax, options.retention_bytes / 2);
}

ChangeLog::ChangeLog(Connection& connection, const CaptureOptions* options)
    : connection_(connection),
      options_(options),
      insert_(connection, kInsertChanges),
      scan_(connection,
            "SELECT position,stamp,entry,id FROM main.sqlite_lockstep_changes WHERE id>0 ORDER BY "
            "id"),
      remove_(connection, "DELETE FROM main.sqlite_lockstep_changes WHERE id BETWEEN 1 AND ?") {}

bool ChangeLog::has_work(const ChangeBuffer& buffer) {
  if (options_ == nullptr) {
    is_empty_ = is_empty_ || !has_table(connection_.handle(), kChangesTable);
    return !is_empty_;
  }
  return !state_ || buffer.bytes() > 0 || buffer.rows_skipped() > 0 ||
         options_->delivered.load() > state_->delivered;
}

Result<std::optional<ChangeLogState>> ChangeLog::read_state() {
  std::optional<ChangeLogState> state;
  TRY(HostStatement(connection_,
                    "SELECT entry,events,stamp FROM main.sqlite_lockstep_changes WHERE id=0")
          .run({}, [&state](sqlite3_stmt* row) {
            if (auto read = decode_log_state(sqlite3_column_int64(row, 0), blob_at(row, 1)))
              state = *read;
            if (state) state->floor_stamp = sqlite3_column_int64(row, 2);
            return false;
          }));
  return state;
}

Status ChangeLog::read_oldest() {
  oldest_.reset();
  return scan_.run({}, [this](sqlite3_stmt* row) {
    oldest_ = {.position = sqlite3_column_int64(row, 0),
               .stamp = sqlite3_column_int64(row, 1),
               .entry = static_cast<std::uint64_t>(sqlite3_column_int64(row, 2))};
    return false;
  });
}

// A log that starts on an empty database holds its whole history, so its floor is 0. A log that
// starts again leaves the high-water mark below its floor, so that the webhook learns of the gap.
Status ChangeLog::load(const Commit& commit) {
  std::uint64_t floor = commit.at.value - 1;
  const bool is_first = !has_table(connection_.handle(), kChangesTable);
  if (is_first) {
    if (commit.is_first_schema) floor = 0;
    const ReservedNames names(connection_.handle());
    TRY(connection_.exec(kCreateChanges));
  }
  TRY_ASSIGN(stored_, read_state());
  // Rows without a state are left from an earlier log.
  if (!stored_) TRY(remove_.run({INT64_MAX}));
  state_ = stored_.value_or(ChangeLogState{.floor = floor, .delivered = is_first ? floor : 0});
  TRY(read_oldest());
  return HostStatement(connection_,
                       "SELECT position+length(events) FROM main.sqlite_lockstep_changes WHERE "
                       "id>0 ORDER BY id DESC")
      .run({}, [this](sqlite3_stmt* row) {
        end_ = sqlite3_column_int64(row, 0) + kRowOverhead;
        return false;
      });
}

Status ChangeLog::store_state() {
  if (stored_ == state_) return {};
  stored_ = state_;
  const std::string bytes = encode_log_state(*state_);
  const wire::Value stamp =
      state_->floor_stamp == 0 ? wire::Null{} : wire::Value(state_->floor_stamp);
  return insert_.run({std::int64_t{0}, as_column(state_->floor), stamp, wire::Null{}, wire::Null{},
                      wire::BlobBytes{bytes}});
}

Status ChangeLog::end_log(std::vector<std::string>& warnings) {
  TRY_ASSIGN(const auto state, read_state());
  if (state) {
    warnings.emplace_back(
        "change data capture has stopped, and the retained changes are being removed, because this "
        "leader has no -cdc-config. To keep capturing, give that flag to every voter");
    TRY(connection_.exec("DELETE FROM main.sqlite_lockstep_changes WHERE id=0"));
  }
  TRY(read_oldest());
  is_empty_ = !oldest_;
  if (is_empty_) return {};
  std::int64_t last = 0;
  TRY(scan_.run({}, [&](sqlite3_stmt* row) {
    last = sqlite3_column_int64(row, 3);
    return sqlite3_column_int64(row, 0) - oldest_->position < kRemovalBytesMax();
  }));
  return remove_.run({last});
}

// The most that the log may hold after this commit. Near the disk quota, it can only reuse its own
// pages and free ones. A quarter of those is left for partly filled pages.
Result<std::int64_t> ChangeLog::capacity(const Commit& commit, std::int64_t adding) {
  const std::int64_t wanted = as_column(options_->retention_bytes);
  if (commit.pages_max == 0) return wanted;
  constexpr auto kPage = static_cast<std::int64_t>(kPageBytes);
  const std::int64_t quota = std::int64_t{commit.pages_max} * kPage;
  const std::int64_t share = std::min(wanted, quota / kQuotaDivisor());
  if (adding <= kSlackBytesMax()) return share;
  TRY_ASSIGN(const std::string pages, connection_.value_of("PRAGMA main.page_count"));
  TRY_ASSIGN(const std::string free, connection_.value_of("PRAGMA main.freelist_count"));
  const std::int64_t unused = quota - (std::stoll(pages) - std::stoll(free)) * kPage;
  const std::int64_t held = oldest_ ? end_ - oldest_->position : 0;
  return std::min(share, (held + std::max<std::int64_t>(unused, 0)) / 4 * 3);
}

bool ChangeLog::has_expired(const Oldest& part, std::int64_t before) const {
  if (part.entry == 0) return true;
  if (LOCKSTEP_BUG(feed_never_expires)) return false;
  return part.stamp < before && (!options_->has_webhook || part.entry <= state_->delivered);
}

// Removing the first part of a commit raises the floor. Its other parts may go with a later batch.
Status ChangeLog::remove_old(WallTime now, std::int64_t bytes_max, std::int64_t adding) {
  if (!oldest_) return {};
  const std::int64_t expiry = now.unix_ms - options_->retention_ms +
                              (LOCKSTEP_BUG(feed_expires_early) ? options_->retention_ms / 8 : 0);
  const bool is_full = end_ + adding - oldest_->position > bytes_max;
  if (!is_full && !has_expired(*oldest_, expiry - options_->retention_ms / kSlackDivisor()))
    return {};
  const std::int64_t slack = is_full ? std::min(bytes_max / kSlackDivisor(), kSlackBytesMax()) : 0;
  const std::int64_t keep_from = end_ + adding - bytes_max + slack;
  const std::int64_t stop_at = oldest_->position + adding + kRemovalBytesMax();
  std::int64_t last = 0;
  TRY(scan_.run({}, [&](sqlite3_stmt* row) {
    const Oldest part{.position = sqlite3_column_int64(row, 0),
                      .stamp = sqlite3_column_int64(row, 1),
                      .entry = static_cast<std::uint64_t>(sqlite3_column_int64(row, 2))};
    if (part.position >= stop_at || (part.position >= keep_from && !has_expired(part, expiry)))
      return false;
    last = sqlite3_column_int64(row, 3);
    if (part.entry > state_->floor) {
      state_->floor = LOCKSTEP_BUG(feed_wrong_after_gap) ? part.entry - 1 : part.entry;
      state_->floor_stamp = part.stamp;
    }
    if (options_->has_webhook && part.entry > state_->delivered) ++state_->dropped;
    return true;
  }));
  TRY(remove_.run({last}));
  return read_oldest();
}

Status ChangeLog::append(const std::vector<std::string>& parts, const Commit& commit) {
  if (!oldest_)
    oldest_ = {.position = end_, .stamp = commit.stamp.unix_ms, .entry = commit.at.value};
  std::int64_t id = as_column(commit.at.value << kPartBits);
  for (const std::string& part : parts) {
    const wire::Value entry =
        &part == &parts.front() ? wire::Value(as_column(commit.at.value)) : wire::Null{};
    const std::int64_t more = &part == &parts.back() ? 0 : 1;
    TRY(insert_.run({id++, entry, commit.stamp.unix_ms, end_, more, wire::BlobBytes{part}}));
    end_ += std::ssize(part) + kRowOverhead;
  }
  return {};
}

Result<std::optional<std::int64_t>> ChangeLog::write(ChangeBuffer& buffer, const Commit& commit,
                                                     std::vector<std::string>& warnings) {
  CHECK(connection_.in_transaction());
  const CountersKept counters(connection_.handle());
  if (options_ == nullptr) {
    TRY(end_log(warnings));
    return std::nullopt;
  }
  if (!state_) TRY(load(commit));
  state_->delivered =
      std::max(state_->delivered, std::min(options_->delivered.load(), commit.at.value - 1));
  bool is_incomplete = buffer.rows_skipped() > 0;
  if (is_incomplete)
    warnings.push_back(fmt::format(
        "{} row changes of one commit exceed the change log's limit of {} bytes and were not "
        "captured; the feed has a GAP event there. Use smaller transactions",
        buffer.rows_skipped(), commit_bytes_max(*options_)));
  std::vector<std::string> parts = buffer.take();
  if (!parts.empty()) {
    TRY_ASSIGN(const std::int64_t bytes_max, capacity(commit, stored_size(parts)));
    if (stored_size(parts) > std::max(bytes_max, kSlackBytesMax())) {
      warnings.push_back(fmt::format(
          "the changes of one commit ({} bytes) were not captured, because the change log has room "
          "for {} bytes; the feed has a GAP event there. Free disk space",
          stored_size(parts), bytes_max));
      is_incomplete = true;
      parts = {
          gap_record("the changes of this commit were not captured for lack of disk space; "
                     "read the tables again")};
    }
    TRY(remove_old(commit.stamp, bytes_max, stored_size(parts)));
    TRY(append(parts, commit));
  }
  TRY(store_state());
  if (is_incomplete) options_->incomplete_commits = options_->incomplete_commits.load() + 1;
  if (parts.empty()) return std::nullopt;
  return as_column(commit.at.value << kPartBits);
}

Status ChangeLog::move(std::int64_t row, LogIndex at) {
  const CountersKept counters(connection_.handle());
  TRY(HostStatement(connection_, "UPDATE main.sqlite_lockstep_changes SET entry=? WHERE id=?")
          .run({as_column(at.value), row}));
  return read_oldest();
}

}  // namespace lockstep::sql
