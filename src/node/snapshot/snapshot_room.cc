#include "node/snapshot/snapshot_room.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bugs.h"
#include "storage/meta/at_rest.h"

namespace lockstep::node {
namespace {

// The two files of page checksums take 1/256 of a snapshot, and the file system some more.
constexpr std::uint64_t kOverheadDivisor = 128;
constexpr std::uint64_t kOverheadBytesMin = 64U << 10U;
// A node that has overwritten its database needs room for a log segment and a WAL to go on. That is
// a twelfth of a small disk (node/startup/small_disk.cc), or an eleventh of its other contents.
constexpr std::uint64_t kWorkingRoomDivisor = 11;
constexpr std::uint64_t kWorkingRoomBytesMax = 64U << 20U;

// Returns nothing if there is no such file.
Result<std::optional<std::uint64_t>> size_of_file(env::Disk& disk, const char* name) {
  auto file = disk.open(name, env::OpenMode::existing);
  if (!file && file.error().code == Errc::not_found) return std::nullopt;
  if (!file) return std::unexpected(std::move(file).error());
  TRY_ASSIGN(const std::uint64_t bytes, (*file)->size());
  return bytes;
}

struct ManifestVerdict {
  LogIndex index;
  std::string obstacle;
};

Result<ManifestVerdict> judge_manifest(env::Disk& disk) {
  auto manifest = storage::look_at_manifest(disk);
  if (!manifest && manifest.error().code != Errc::corrupt)
    return std::unexpected(std::move(manifest).error());
  if (!manifest || !*manifest)
    return ManifestVerdict{{}, "the manifest is damaged, so the age of the database is unknown"};
  const storage::DurableState& state = **manifest;
  // The staging files may be the database now.
  if (state.installing && !LOCKSTEP_BUG(reuse_while_installing))
    return ManifestVerdict{state.index, "the installation of an earlier snapshot is unfinished"};
  if (!state.page_sum && !LOCKSTEP_BUG(reuse_during_migration))
    return ManifestVerdict{state.index, "the migration from release 0.1.0 is unfinished"};
  return ManifestVerdict{state.index, ""};
}

}  // namespace

Result<SnapshotRoom> measure_room(env::Disk& disk, const sql::ImageLabel& label,
                                  bool has_overflowed) {
  const auto space = disk.space();
  const std::uint64_t image = label.main_bytes + label.wal_bytes;
  const std::uint64_t needed = image + (image / kOverheadDivisor) + kOverheadBytesMin;
  if (!space || space->free_bytes >= needed) return SnapshotRoom{};

  std::uint64_t available = space->free_bytes;
  for (const char* const name : {sql::kStagedMain, sql::kStagedWal}) {
    TRY_ASSIGN(const auto bytes, size_of_file(disk, name));
    available += bytes.value_or(0);
  }
  if (available >= needed) return SnapshotRoom{};

  TRY_ASSIGN(const auto main, size_of_file(disk, sql::kMainName));
  TRY_ASSIGN(const auto wal, size_of_file(disk, sql::kWalName));
  TRY_ASSIGN(ManifestVerdict manifest, judge_manifest(disk));
  const bool is_wal_useless = !main && wal && manifest.obstacle.empty();
  if (is_wal_useless) available += *wal;
  const std::uint64_t total = space->total_bytes;
  const bool may_compress = main.value_or(0) <= sql::kPageBytes
                                ? manifest.index == LogIndex{}
                                : *main > total - std::min(total, space->free_bytes);
  if (available >= needed || (may_compress && !has_overflowed))
    return SnapshotRoom{.needs_old_wal_gone = is_wal_useless};

  SnapshotRoom room{.fit = SnapshotRoom::Fit::nowhere,
                    .disk_bytes = total,
                    .beside_disk_bytes = total + (needed - available),
                    .least_disk_bytes = total + (needed - available),
                    .has_database = main.has_value(),
                    .manifest = manifest.index,
                    .obstacle = std::move(manifest.obstacle)};
  if (!main) return room;
  const std::uint64_t others = total - std::min(total, available + *main + wal.value_or(0));
  // The snapshot's frames may all be new pages, which a checkpoint adds to the main file.
  std::uint64_t contents = others + needed + label.wal_bytes;
  if (LOCKSTEP_BUG(reuse_forgets_wal)) contents -= 2 * label.wal_bytes;
  const std::uint64_t in_place =
      contents + std::min(kWorkingRoomBytesMax, contents / kWorkingRoomDivisor);
  room.least_disk_bytes = std::min(room.beside_disk_bytes, in_place);
  if (in_place <= total || LOCKSTEP_BUG(reuse_without_room)) room.fit = SnapshotRoom::Fit::in_place;
  if (room.fit == SnapshotRoom::Fit::nowhere && LOCKSTEP_BUG(oversized_snapshot_transferred))
    return SnapshotRoom{};
  return room;
}

Status release_room(env::Disk& disk, const SnapshotRoom& room) {
  if (room.needs_old_wal_gone) return disk.remove(sql::kWalName);
  // Without a database, the staging file is what is left of it, and it saves most of a transfer.
  if (!room.has_database || !room.obstacle.empty() || LOCKSTEP_BUG(oversized_staging_kept))
    return {};
  return remove_staged_files(disk);
}

// If a power loss could undo the rename, db.sqlite would come back with pages of the snapshot in
// it. A process that dies before the sync is covered by Repair::plan(), which syncs the directory.
Status reuse_database_file(env::Disk& disk, const ReusePermit& permit) {
  TRY_ASSIGN(const ManifestVerdict manifest, judge_manifest(disk));
  if (!manifest.obstacle.empty()) return fail(Errc::refused, manifest.obstacle);
  if (manifest.index > permit.manifest_max && !LOCKSTEP_BUG(reuse_for_older_snapshot))
    return fail(Errc::refused, "it has advanced to index " + to_string(manifest.index));
  TRY(disk.rename(sql::kMainName, sql::kStagedMain));
  if (LOCKSTEP_BUG(reuse_rename_not_synced)) return {};
  const Status synced = disk.sync_dir();
  if (!synced) return fail(Errc::io, synced.error().text);
  return {};
}

Status remove_staged_files(env::Disk& disk) {
  for (const char* const name : {sql::kStagedMain, sql::kStagedWal})
    if (disk.open(name, env::OpenMode::existing)) TRY(disk.remove(name));
  return {};
}

}  // namespace lockstep::node
