#include "host/archive/restore_output.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "api/text/user_text.h"
#include "host/archive/archive_config.h"
#include "host/archive/scratch_folder.h"
#include "host/disk/posix_disk.h"

namespace lockstep::host {
namespace {

// SQLite would apply a journal or WAL that it finds beside the new file.
Status check_output_is_new(const std::string& output) {
  for (const char* suffix : {"", "-wal", "-journal"}) {
    std::error_code ignored;
    if (std::filesystem::exists(std::filesystem::symlink_status(output + suffix, ignored)))
      return fail(Errc::exists, output + suffix + " exists: remove it, or choose another name");
  }
  return {};
}

}  // namespace

OpenArchive::OpenArchive(std::vector<ArchiveStore> connections, std::string prefix,
                         Duration retention)
    : store_(std::move(connections)),
      source_{.store = store_,
              .prefix = std::move(prefix),
              .progress =
                  [this](const restore::RestoreProgress& now) {
                    progress_.show(now.phase, now.done, now.total);
                    return Status{};
                  },
              .prefetch = [this](const std::string& key) { store_.prefetch(key); }},
      retention_(retention) {}

Result<std::unique_ptr<OpenArchive>> OpenArchive::open(const std::string& config_path) {
  TRY_ASSIGN(ArchiveConfig config,
             read_archive_config(config_path, StoreAccess::read, restore::kReadAhead));
  const std::string prefix = config.stores.front().prefix();
  return std::unique_ptr<OpenArchive>(
      new OpenArchive(std::move(config.stores), prefix, config.policy.retention));
}

Status write_new_file(const std::string& path, const std::function<Status(env::File&)>& fill) {
  constexpr std::string_view kPartial = "output.part";
  TRY(check_output_is_new(path));
  const std::filesystem::path name(path);
  const std::string parent = name.has_parent_path() ? name.parent_path() : ".";
  TRY_ASSIGN(const auto scratch, ScratchFolder::create(parent));
  TRY_ASSIGN(const auto file, scratch->disk().open(kPartial, env::OpenMode::create));
  TRY(fill(*file));
  TRY(file->sync());
  TRY(check_output_is_new(path));
  const auto failed = [&path] {
    return fail(Errc::io, fmt::format("cannot create {}: {}", path, std::strerror(errno)));
  };
  const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return failed();
  PosixDisk disk(parent, directory, -1);
  if (::rename(fmt::format("{}/{}", scratch->path(), kPartial).c_str(), path.c_str()) != 0)
    return failed();
  return disk.sync_dir();
}

Result<restore::ArchiveRestore> restore_to_file(OpenArchive& archive,
                                                restore::ArchiveListing& listing,
                                                const RestoreOptions& options,
                                                const std::string& path) {
  restore::ArchiveRestore restored;
  const Status written = write_new_file(path, [&](env::File& file) -> Status {
    TRY_ASSIGN(restored, restore::restore_from_archive(
                             archive.source(), listing,
                             {.point = options.point, .history = options.history}, file));
    archive.progress().show("writing the file");
    // Release 0.2.0 archived no settings, and its states keep the bytes that it restored.
    return restored.origin.foreign_keys ? restore::stamp_origin(file, restored.origin) : Status();
  });
  archive.progress().clear();
  TRY(written);
  for (const std::string& note : restored.database.notes) print_restore_message("warning: " + note);
  return restored;
}

void print_restore_message(std::string_view text) {
  std::fprintf(stderr, "lockstep restore: %s\n", api::escape_controls(text).c_str());
}

}  // namespace lockstep::host
