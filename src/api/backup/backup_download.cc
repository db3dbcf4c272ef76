#include "api/backup/backup_download.h"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "api/backup/backup_choice.h"
#include "api/backup/backup_names.h"
#include "api/backup/backup_rivals.h"
#include "api/text/gzip.h"
#include "base/instruments.h"
#include "node/common/lineage.h"
#include "restore/archive/archive_restore.h"
#include "restore/archive/archived_settings.h"
#include "sql/backup/origin.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kBackupGzipMagic = "\x1f\x8b\x08";
constexpr std::string_view kBackupSqliteMagic{"SQLite format 3\0", 16};
constexpr std::size_t kBackupHeaderBytes = 100;
constexpr Tunable<std::size_t> kInflatedPieceBytes{"restore_inflate_chunk_bytes",
                                                   std::size_t{256} << 10U};
constexpr std::string_view kRebuiltFile = "tmp.restore";

template <class Value>
Result<Value> recoded(Result<Value> result, Errc from, Errc to) {
  if (!result && result.error().code == from) result.error().code = to;
  return result;
}

// Writes the object to `spool`, decompressed.
Result<FetchedBackup> download_object(env::ObjectStore& store, const std::string& key,
                                      const std::shared_ptr<env::ScratchFile>& spool,
                                      TransferProgress& progress) {
  FetchedBackup fetched{.name = store.describe(key),
                        .read = [spool](std::uint64_t offset, std::size_t bytes) {
                          return spool->read(offset, bytes);
                        }};
  std::string head;
  GzipReader gzip;
  const auto write = [&](std::string_view piece) -> Status {
    if (head != kBackupGzipMagic) return spool->append(piece);
    while (true) {
      TRY_ASSIGN(const std::string plain,
                 recoded(gzip.read(piece, kInflatedPieceBytes()), Errc::invalid, Errc::corrupt));
      if (plain.empty()) return {};
      TRY(spool->append(plain));
    }
  };
  Status got = store.get(key, [&](std::string_view piece) -> Status {
    fetched.downloaded_bytes += piece.size();
    TRY(progress.advance(piece.size()));
    while (head.size() < kBackupGzipMagic.size() && !piece.empty()) {
      head += piece.front();
      piece.remove_prefix(1);
      if (head.size() == kBackupGzipMagic.size()) TRY(write(head));
    }
    return write(piece);
  });
  // An object that is deleted during its download did exist.
  if (!got && got.error().code == Errc::not_found && !head.empty()) got.error().code = Errc::io;
  TRY(got);
  if (head == kBackupGzipMagic) TRY(recoded(gzip.finish(), Errc::invalid, Errc::corrupt));
  TRY_ASSIGN(const std::string header, spool->read(0, kBackupHeaderBytes));
  fetched.bytes = spool->size();
  fetched.is_sqlite = header.starts_with(kBackupSqliteMagic);
  if (const auto origin = sql::read_origin(header)) {
    fetched.foreign_keys = origin->foreign_keys;
    fetched.source = origin->cluster;
  }
  return fetched;
}

// The backup may have been replaced since its download. A later one of the same cluster has that
// cluster's newer settings, which suit its data too. Those of another cluster do not.
Result<std::optional<node::CarriedSettings>> read_labelled_settings(env::ObjectStore& store,
                                                                    const std::string& key,
                                                                    ClusterId source) {
  const auto info = store.stat(key);
  if (!info && (info.error().code == Errc::not_found || info.error().code == Errc::refused))
    return std::nullopt;
  if (!info) return std::unexpected(info.error());
  const BackupLabel label = decode_label(info->label);
  return label.cluster == to_string(source) ? label.state.settings : std::nullopt;
}

// As download_object(), but it adds the settings, and refuses the backup of a staging copy.
Result<FetchedBackup> download_undisputed(env::ObjectStore& store, const std::string& name,
                                          const std::string& key,
                                          const std::shared_ptr<env::ScratchFile>& spool,
                                          TransferProgress& progress) {
  TRY_ASSIGN(FetchedBackup fetched, download_object(store, key, spool, progress));
  if (fetched.source.is_nil()) return fetched;
  TRY_ASSIGN(const auto objection, find_objection(store, name, to_string(fetched.source)));
  if (objection) return fail(Errc::refused, *objection);
  TRY_ASSIGN(fetched.settings, read_labelled_settings(store, key, fetched.source));
  return fetched;
}

std::string archive_prefix(const std::string& key) {
  return key.ends_with('/') ? key : key + "/";
}

// The errors of a restore name the options of `lockstep restore`, which lockstepd does not have.
std::string with_configuration_keys(std::string text) {
  using Names = std::pair<std::string_view, std::string_view>;
  for (const auto& [option, key] :
       {Names{" --history", R"( "history" in the file of -auto-restore)"},
        Names{" --to-time", R"( "to_time")"}, Names{" --to-index", R"( "to_index")"},
        Names{" use --latest", R"( remove "to_time")"}})
    if (const auto at = text.find(option); at != std::string::npos)
      text.replace(at, option.size(), key);
  return text;
}

Result<FetchedBackup> rebuild_from_archive(env::ObjectStore& store,
                                           const AutoRestoreOptions& options, env::Disk& disk,
                                           TransferProgress& progress) {
  TRY_ASSIGN(const std::shared_ptr<env::File> file, disk.open(kRebuiltFile, env::OpenMode::create));
  TRY(disk.remove(kRebuiltFile));
  const restore::ArchiveSource source{
      .store = store,
      .prefix = archive_prefix(options.key),
      .progress = [&progress](const restore::RestoreProgress& step) {
        return progress.report(step.phase, step.done, step.total);
      }};
  auto listing = restore::ArchiveListing::read(source, options.history);
  const restore::ArchiveSelection selection{
      .point = options.point, .history = options.history, .follows_clusters = true};
  auto restored = listing ? restore::restore_from_archive(source, *listing, selection, *file)
                          : std::unexpected(listing.error());
  if (!restored) {
    Error error = restored.error();
    const bool is_chosen = options.point.index || options.point.time || !options.history.empty();
    if (error.code == Errc::not_found && is_chosen) error.code = Errc::corrupt;
    error.text = with_configuration_keys(std::move(error.text));
    return std::unexpected(std::move(error));
  }
  TRY_ASSIGN(const std::uint64_t size, file->size());
  const auto read = [file](std::uint64_t offset, std::size_t bytes) -> Result<std::string> {
    std::string piece(bytes, '\0');
    TRY_ASSIGN(const std::size_t count, file->read(offset, piece));
    piece.resize(count);
    return piece;
  };
  restore::RestoredDatabase& state = restored->database;
  TRY_ASSIGN(const restore::ArchivedSettings archived,
             restore::find_archived_settings(source, listing->histories(), restored->history,
                                             state.index));
  if (!archived.warning.empty()) state.notes.push_back(archived.warning);
  return FetchedBackup{.name = fmt::format("{} (history {}, index {}, committed at {})",
                                           store.describe(source.prefix), restored->history,
                                           state.index.value, restore::time_text(state.time)),
                       .read = read,
                       .bytes = size,
                       .downloaded_bytes = size,
                       .foreign_keys = restored->origin.foreign_keys,
                       .settings = archived.settings,
                       .source = restored->origin.cluster,
                       .warnings = state.notes};
}

Result<bool> has_objects_below(env::ObjectStore& store, const std::string& key) {
  bool found = false;
  for (int listing = 0; listing < node::kListingAttempts && !found; ++listing)
    TRY(store.list(archive_prefix(key), "", [&found](std::string_view) {
      found = true;
      return false;
    }));
  return found;
}

// The configured name does not exist. That means "no backup" only if no related name does.
Result<FetchedBackup> fetch_related(env::ObjectStore& store, const AutoRestoreOptions& options,
                                    const std::shared_ptr<env::ScratchFile>& spool, WallTime now,
                                    TransferProgress& progress) {
  std::string related;
  if (options.timestamp) {
    TRY_ASSIGN(related, choose_timestamped(store, options.key, now, progress));
  }
  if (!related.empty())
    return recoded(download_undisputed(store, options.key, related, spool, progress),
                   Errc::not_found, Errc::io);
  for (int listing = 0; listing < node::kListingAttempts && related.empty(); ++listing) {
    TRY_ASSIGN(related, find_greatest_timestamped(store, options.key, progress));
    if (!related.empty()) break;
    TRY_ASSIGN(related, find_kept_backup(store, options.key));
  }
  if (related.empty()) return fail(Errc::not_found, "it does not exist");
  return fail(Errc::exists,
              fmt::format("it does not exist, but {} does. Name the backup that you want, or move "
                          "such backups away to start with an empty database",
                          store.describe(related)));
}

}  // namespace

Result<FetchedBackup> fetch_backup(env::ObjectStore& store, const AutoRestoreOptions& options,
                                   const std::shared_ptr<env::ScratchFile>& spool, env::Disk& disk,
                                   WallTime now, TransferProgress& progress) {
  if (options.is_archive) return rebuild_from_archive(store, options, disk, progress);
  auto fetched = download_undisputed(store, options.key, options.key, spool, progress);
  if (fetched && options.timestamp) {
    const std::string other = find_greatest_timestamped(store, options.key, progress).value_or("");
    if (!other.empty())
      fetched->warnings.push_back(
          fmt::format("{} may be newer, but the backup with the exact name is restored",
                      store.describe(other)));
  }
  if (fetched || progress.state().done > 0) return fetched;
  const Errc code = fetched.error().code;
  if (code == Errc::invalid || code == Errc::cancelled) return fetched;
  const auto is_archive = has_objects_below(store, options.key);
  if (is_archive == true) return rebuild_from_archive(store, options, disk, progress);
  if (code == Errc::refused && !fetched.error().text.contains("s3:ListBucket"))
    fetched.error().text +=
        ". Without s3:ListBucket, S3 responds in this way if there is no backup";
  if (code != Errc::not_found) return fetched;
  if (is_archive) return fetch_related(store, options, spool, now, progress);
  // Release 0.2.0 needed no permission to list.
  if (is_archive.error().code == Errc::refused && !options.timestamp) return fetched;
  return fail(Errc::io, is_archive.error().text);
}

}  // namespace lockstep::api
