#include "sim/soak/store_retention.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "restore/archive/archive_restore.h"
#include "sim/features/archive/archive.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDocumentedBaseInterval = std::chrono::hours(6);
constexpr Duration kDocumentedPruneInterval = std::chrono::hours(1);
// The longest pause before a failed upload or listing is repeated.
constexpr Duration kStoreRetryMax = std::chrono::minutes(5);

// Plain SQLite reads the file in place, because it may have hundreds of megabytes. Returns
// `if_absent` for a database without the table, and nothing for a file that SQLite cannot read.
std::optional<TableState> table_in(std::string file, std::optional<TableState> if_absent = {}) {
  constexpr std::size_t kJournalModeOffset = 18;
  if (file.size() < kJournalModeOffset + 2) return std::nullopt;
  file.replace(kJournalModeOffset, 2, "\1\1");  // A database in memory has no WAL.
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  CHECK(sqlite3_deserialize(db, "main", reinterpret_cast<unsigned char*>(file.data()),
                            std::ssize(file), std::ssize(file),
                            SQLITE_DESERIALIZE_READONLY) == SQLITE_OK);
  sqlite3_stmt* query = nullptr;
  std::optional<TableState> table;
  if (sqlite3_prepare_v2(db, kTableStateSql, -1, &query, nullptr) == SQLITE_OK &&
      sqlite3_step(query) == SQLITE_ROW)
    table = {.last_id = sqlite3_column_int64(query, 0),
             .rows = sqlite3_column_int64(query, 1),
             .token_sum = sqlite3_column_int64(query, 2),
             .bytes = sqlite3_column_int64(query, 3)};
  else if (std::string_view(sqlite3_errmsg(db)).starts_with("no such table"))
    table = if_absent;
  sqlite3_finalize(query);
  sqlite3_close(db);
  return table;
}

}  // namespace

void StoreRetentionOracle::check_schedule() {
  std::vector<node::ObjectName> objects;
  for (const auto& [key, object] : cluster_.store.objects()) {
    if (!key.starts_with(kArchivePrefix)) continue;
    const std::string_view name =
        std::string_view(key).substr(std::string_view(kArchivePrefix).size());
    if (auto parsed = node::parse_object_name(name)) objects.push_back(std::move(*parsed));
  }
  cluster_.sizes.archive_objects =
      std::max<std::uint64_t>(cluster_.sizes.archive_objects, objects.size());
  if (!cluster_.store_has_worked_for(kStoreRetryMax + kTimerSlack)) return;
  check_objects(objects);
  if (cluster_.profile.backup_interval > Duration{}) check_backup();
}

void StoreRetentionOracle::check_objects(const std::vector<node::ObjectName>& objects) {
  // The time and index of each base come from its name. Restores are compared with what clients
  // were told.
  static_assert(excluded("the names of an aged archive"));
  const TimePoint now = cluster_.now();
  const WallTime window = cluster_.wall_at(now - kDocumentedRetention);
  const WallTime overdue =
      cluster_.wall_at(now - kDocumentedRetention - kDocumentedPruneInterval - kTimerSlack);
  LogIndex newest_base;
  LogIndex needed_from;  // The state of the newest base that is overdue makes earlier ones useless.
  WallTime oldest_base = cluster_.wall_at(now);
  for (const node::ObjectName& name : objects) {
    if (name.kind != node::ObjectKind::base) continue;
    newest_base = std::max(newest_base, name.last);
    oldest_base = std::min(oldest_base, name.time);
    if (name.time <= overdue) needed_from = std::max(needed_from, name.first);
  }
  // The first base is made within the first minute.
  if (window > cluster_.wall_at(TimePoint(std::chrono::minutes(1))))
    cluster_.expect("data deleted before its retention ended", oldest_base <= window,
                    "the archive's oldest base is from {}, but its window begins at {}",
                    restore::time_text(oldest_base), restore::time_text(window));
  const RowCommit& due =
      cluster_.ledger.acknowledged_before(now - kDocumentedBaseInterval - kTimerSlack);
  cluster_.expect("maintenance did not run", newest_base.value >= due.index,
                  "no base of the archive has index {}, which was committed {} minutes ago",
                  due.index, (now - due.acknowledged) / std::chrono::minutes(1));
  if (needed_from == LogIndex{}) return;
  const auto useless = std::ranges::find_if(
      objects, [needed_from](const node::ObjectName& name) { return name.last < needed_from; });
  cluster_.expect("data kept beyond its retention", useless == objects.end(),
                  "the archive still has {}, although the base at index {} is older than {}",
                  useless == objects.end() ? "" : to_string(*useless), needed_from.value,
                  restore::time_text(overdue));
}

void StoreRetentionOracle::check_backup() {
  const auto backup = cluster_.store.objects().find(kAgedBackupKey);
  if (backup != cluster_.store.objects().end() && backup_created_ != backup->second.created) {
    backup_created_ = backup->second.created;
    // The first backup may precede the table.
    const TableState table =
        table_in(backup->second.bytes, TableState{}).value_or(TableState{.last_id = -1});
    const RowCommit* commit = cluster_.ledger.find(table.last_id);
    cluster_.expect("good backup lost",
                    table.last_id >= backup_id_ && commit != nullptr && commit->after == table,
                    "the backup has {} rows up to ID {}, which is no committed state since the "
                    "previous backup's ID {}",
                    table.rows, table.last_id, backup_id_);
    backup_id_ = table.last_id;
  }
  const TimePoint now = cluster_.now();
  const RowCommit& due =
      cluster_.ledger.acknowledged_before(now - cluster_.profile.backup_interval - kTimerSlack);
  cluster_.expect("commit not backed up in time", backup_id_ >= due.id,
                  "the backup ends with row {}, but row {} was committed {} minutes ago",
                  backup_id_, due.id, (now - due.acknowledged) / std::chrono::minutes(1));
}

TimePoint StoreRetentionOracle::draw_moment() {
  const Ledger& ledger = cluster_.ledger;
  const RowCommit* first = ledger.find(1);
  const TimePoint begin = std::max(cluster_.now() - kDocumentedRetention + milliseconds(1),
                                   first != nullptr ? first->sent : TimePoint{});
  if (rng_.chance(1, 2)) return begin;
  const auto oldest = static_cast<std::uint64_t>(ledger.sent_before(begin).id);
  const auto id = rng_.between(oldest, static_cast<std::uint64_t>(ledger.newest().id));
  return std::max(begin, ledger.find(static_cast<std::int64_t>(id))->acknowledged);
}

void StoreRetentionOracle::check_restore() {
  if (!cluster_.store_has_worked_for({})) return;
  const Ledger& ledger = cluster_.ledger;
  const TimePoint moment = draw_moment();
  // A restore refuses a time after the archive's last entry.
  const bool is_latest = moment + milliseconds(1) >= ledger.newest().sent;
  restore::RestorePoint point;
  if (!is_latest) point.time = cluster_.wall_at(moment);
  const std::string goal = is_latest ? "the latest state" : restore::time_text(*point.time);
  MemoryStore store;
  for (const auto& [key, object] : cluster_.store.objects()) store.objects[key] = object.bytes;
  MemoryFile file;
  file.bytes.reserve(cluster_.sizes.database_bytes);
  const auto restored = restore::restore_from_archive({.store = store, .prefix = kArchivePrefix},
                                                      {.point = point}, file);
  if (!cluster_.expect("archive loses part of its window", restored.has_value(),
                       "a restore to {} failed: {}", goal, restored ? "" : restored.error().text))
    return;
  const restore::RestoredDatabase& database = restored->database;
  const RowCommit& commit = ledger.at_index(database.index.value);
  const TableState table = table_in(std::move(file.bytes)).value_or(TableState{.last_id = -1});
  cluster_.expect(
      "archive restores the wrong state", table == commit.after,
      "a restore to {} gave index {} with {} rows up to ID {}, which differ from the {} "
      "rows up to ID {} that were committed",
      goal, database.index.value, table.rows, table.last_id, commit.after.rows, commit.id);
  static_assert(excluded("doubtful restore times"));
  const auto range = database.doubt.value_or(restore::TimeDoubt{database.index, database.index});
  const RowCommit& must =
      is_latest ? ledger.newest() : ledger.acknowledged_before(moment - milliseconds(1));
  const RowCommit& may = is_latest ? ledger.newest() : ledger.sent_before(moment + milliseconds(1));
  cluster_.expect(
      "archive has a wrong time",
      range.latest.value >= must.index && ledger.at_index(range.earliest.value).id <= may.id,
      "a restore to {} gave an index from {} to {}, but the newest row at that time had "
      "an index from {} to {}",
      goal, range.earliest.value, range.latest.value, must.index, may.index);
}

}  // namespace lockstep::sim
