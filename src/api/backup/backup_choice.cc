#include "api/backup/backup_choice.h"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <ranges>
#include <set>
#include <tuple>
#include <utility>

#include "api/backup/backup_upload.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "node/common/lineage.h"

namespace lockstep::api {
namespace {

// The choice examines the backups whose names lie in the future, and this many before them.
constexpr Tunable<std::size_t> kEarlierBackupsExamined{"restore_earlier_backups_examined", 16};

std::unexpected<Error> unknown_order(const env::ObjectStore& store, const std::string& first,
                                     const std::string& second) {
  return fail(Errc::refused,
              fmt::format("cannot tell whether the backup {} or {} is the later one, because a "
                          "clock was or is wrong. Name the one that you want, without "
                          "\"timestamp\", or move the other one away",
                          store.describe(first), store.describe(second)));
}

// Returns nullopt if the backup was deleted after the listing.
Result<std::optional<StoredBackup>> examine_listed(env::ObjectStore& store,
                                                   const std::string& key) {
  auto found = examine_backup(store, key);
  if (found) return std::optional(std::move(*found));
  if (found.error().code == Errc::not_found) return std::nullopt;
  return std::unexpected(found.error());
}

bool is_name_ahead(const std::string& key, WallTime now) {
  return is_ahead_of(time_in_name(key).value_or(now), now);
}

// `best` has the greatest of `names`.
Result<std::string> compare_labels(env::ObjectStore& store, const std::set<std::string>& names,
                                   StoredBackup best, WallTime now, TransferProgress& progress) {
  const bool was_clock_ahead = is_name_ahead(best.key, now);
  std::size_t earlier = 0;
  for (const std::string& key : names | std::views::reverse | std::views::drop(1)) {
    if (!is_name_ahead(key, now) && ++earlier > kEarlierBackupsExamined()) break;
    TRY(progress.advance(0));
    TRY_ASSIGN(std::optional<StoredBackup> other, examine_listed(store, key));
    if (!other) continue;
    const BackupLabel& label = other->label;
    if (label.cluster.empty() || label.cluster != best.label.cluster) {
      // The last backup with a plausible time may belong to a successor.
      if (earlier == 1 && is_name_ahead(best.key, now)) return unknown_order(store, best.key, key);
      continue;
    }
    if (std::tie(label.term, label.index) <= std::tie(best.label.term, best.label.index)) continue;
    // Otherwise the cluster may have gone back to an old copy of its disks.
    if (was_clock_ahead || label.writer == best.label.writer)
      best = std::move(*other);
    else if (label.state != best.label.state)
      return unknown_order(store, best.key, key);
  }
  return best.key;
}

}  // namespace

Result<std::string> choose_timestamped(env::ObjectStore& store, const std::string& name,
                                       WallTime now, TransferProgress& progress) {
  std::set<std::string> names;
  for (int listing = 0; listing < node::kListingAttempts; ++listing)
    TRY(visit_timestamped(store, name, progress,
                          [&names](std::string_view key) { names.emplace(key); }));
  if (names.empty()) return "";
  const std::string& greatest = *names.rbegin();
  if (LOCKSTEP_BUG(greatest_backup_name_wins)) return greatest;
  TRY_ASSIGN(std::optional<StoredBackup> top, examine_listed(store, greatest));
  if (!top) return greatest;
  const BackupLabel& label = top->label;
  const bool is_certain = label.is_ordered ? !is_ahead_of(label.time, now)
                                           : label.cluster.empty() && !is_name_ahead(greatest, now);
  if (is_certain) return greatest;
  return compare_labels(store, names, std::move(*top), now, progress);
}

}  // namespace lockstep::api
