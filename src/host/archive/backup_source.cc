#include "host/archive/backup_source.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <utility>

#include "api/backup/backup_choice.h"
#include "api/backup/backup_names.h"
#include "api/backup/backup_rivals.h"
#include "api/text/gzip.h"
#include "api/text/user_text.h"
#include "base/text/encrypted_file.h"
#include "host/archive/wall_time.h"
#include "host/config/json_settings.h"
#include "host/disk/posix_disk.h"
#include "host/os/small_file.h"
#include "sql/backup/origin.h"
#include "sql/util/file_header.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kBackupPieceBytes = 256U << 10U;
constexpr std::size_t kBackupConfigBytesMax = 1U << 20U;

// Writes a SQLite file or its gzip, which arrives in pieces, to a file.
class BackupUnpacker {
 public:
  explicit BackupUnpacker(env::File& out) : out_(out) {}

  Status take(std::string_view piece) {
    if (piece.empty()) return {};
    is_gzip_ = is_gzip_.value_or(piece.front() == '\x1f');
    if (!*is_gzip_) return append(piece);
    while (true) {
      TRY_ASSIGN(const std::string plain, gzip_.read(piece, kBackupPieceBytes));
      if (plain.empty()) return {};
      TRY(append(plain));
    }
  }

  Status finish() {
    if (is_gzip_ == true) TRY(gzip_.finish());
    std::string header(sql::kHeaderBytes, '\0');
    TRY(out_.read(0, header));
    if (header.starts_with(sql::kMagic)) return {};
    if (header.starts_with(kEncryptionMagic))
      return fail(Errc::invalid, fmt::format("it is {}", kEncryptedBackup));
    return fail(Errc::corrupt, "it is not a SQLite database");
  }

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  Status append(std::string_view plain) {
    return out_.write(std::exchange(bytes_, bytes_ + plain.size()), plain);
  }

  env::File& out_;
  api::GzipReader gzip_;
  std::optional<bool> is_gzip_;
  std::uint64_t bytes_ = 0;
};

}  // namespace

Result<BackupSource> BackupSource::open(const std::string& path) {
  BackupSource source;
  source.path_ = path;
  TRY_ASSIGN(const auto file, open_to_read(path));
  std::string head(sql::kHeaderBytes, '\0');
  TRY(file->read(0, head));
  const std::string_view text = api::without_bom(head);
  if (const auto at = text.find_first_not_of(" \t\r\n"); at == text.npos || text[at] != '{')
    return source;
  const Status parsed = [&]() -> Status {
    TRY_ASSIGN(const std::string config, read_small_file(path, kBackupConfigBytesMax));
    TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(config));
    TRY(json.read("timestamp", source.has_timestamps_));
    TRY_ASSIGN(source.target_, open_object_store(json, StoreAccess::read));
    return {};
  }();
  if (!parsed) return fail(Errc::invalid, path + ": " + parsed.error().text);
  return source;
}

Result<FetchedBackup> BackupSource::fetch(env::File& out, ProgressLine& progress) {
  BackupUnpacker unpacker(out);
  const auto sink = [&](std::string_view piece) {
    progress.show("reading the backup, in MiB", unpacker.bytes() >> 20U);
    return unpacker.take(piece);
  };
  auto fetched = target_.store ? download(sink) : read_file(sink);
  const Status whole = fetched ? unpacker.finish() : std::unexpected(fetched.error());
  if (!whole)
    return fail(whole.error().code,
                fmt::format("cannot read the backup {}: {}",
                            fetched ? fetched->name : "of " + path_, whole.error().text));
  fetched->bytes = unpacker.bytes();
  std::string header(sql::kHeaderBytes, '\0');
  TRY(out.read(0, header));
  if (const auto origin = sql::read_origin(header); origin && target_.store) {
    TRY_ASSIGN(fetched->objection,
               api::find_objection(*target_.store, target_.key, to_string(origin->cluster)));
  }
  return fetched;
}

Result<FetchedBackup> BackupSource::read_file(const env::ObjectSink& sink) const {
  TRY_ASSIGN(const auto file, open_to_read(path_));
  std::string piece(kBackupPieceBytes, '\0');
  for (std::uint64_t offset = 0;;) {
    TRY_ASSIGN(const std::size_t got, file->read(offset, piece));
    if (got == 0) break;
    TRY(sink({piece.data(), got}));
    offset += got;
  }
  FetchedBackup fetched{.name = path_, .time = {}};
  if (struct stat info{}; ::stat(path_.c_str(), &info) == 0)
    fetched.time = WallTime{std::int64_t{info.st_mtime} * 1000};
  return fetched;
}

Result<FetchedBackup> BackupSource::download(const env::ObjectSink& sink) const {
  TRY_ASSIGN(const std::string key, newest_key());
  FetchedBackup fetched{.name = target_.store->describe(key), .time = {}};
  if (has_timestamps_) fetched.time = api::time_in_name(key);
  // The label is read first, so that a backup that is replaced meanwhile cannot seem too new.
  if (const auto info = target_.store->stat(key))
    if (const api::BackupLabel label = api::decode_label(info->label); !label.cluster.empty()) {
      fetched.time = label.time;
      fetched.settings = label.state.settings;
    }
  TRY(target_.store->get(key, sink));
  return fetched;
}

Result<std::string> BackupSource::newest_key() const {
  if (!has_timestamps_) return target_.key;
  api::TransferProgress unused;
  TRY_ASSIGN(std::string newest,
             api::choose_timestamped(*target_.store, target_.key, wall_time_ago({}), unused));
  if (!newest.empty()) return newest;
  return fail(Errc::not_found,
              "there is no timestamped backup of " + target_.store->describe(target_.key));
}

}  // namespace lockstep::host
