#include "host/cli/import_target.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/inventory.h"
#include "storage/meta/at_rest.h"

namespace lockstep::host {

namespace {

namespace fs = std::filesystem;

std::unexpected<Error> trouble(const std::string& path, const std::string& what) {
  return fail(Errc::io, path + ": " + what);
}

// What finish() moves before the manifest.
constexpr std::array<std::string_view, 5> kMoved = {"db.sqlite", "db.sqlite-ballast",
                                                    "db.sqlite-wal", "sums-0", "sums-1"};

// Whether it may stand in a folder that counts as empty. `was_begun`: an import was cut short
// there.
bool is_nothing(std::string_view name, bool was_begun) {
  return name == storage::kUnfinishedImport || name == "lost+found" ||
         (was_begun && std::ranges::find(kMoved, name) != kMoved.end());
}

Status check_empty(const std::string& path) {
  std::error_code error;
  const bool was_begun = fs::exists(path + "/" + std::string(storage::kUnfinishedImport), error);
  for (auto at = fs::directory_iterator(path, error); !error && at != fs::directory_iterator();
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (!is_nothing(name, was_begun))
      return fail(Errc::refused,
                  path + " is not empty (it contains " + name + "); name a new directory");
  }
  if (error) return trouble(path, error.message());
  return {};
}

// Of a file, or of the names in a folder.
Status sync_path(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return trouble(path, std::strerror(errno));
  const int failed = ::fsync(fd) == 0 ? 0 : errno;
  ::close(fd);
  return failed == 0 ? Status() : trouble(path, std::strerror(failed));
}

Status remove_all_in(const std::string& folder) {
  std::error_code error;
  for (auto at = fs::directory_iterator(folder, error); !error && at != fs::directory_iterator();
       at.increment(error))
    if (fs::remove_all(at->path(), error); error) break;
  return error ? Status(trouble(folder, error.message())) : Status();
}

}  // namespace

ImportTarget::ImportTarget(std::string path, bool is_new, int dir_fd)
    : path_(std::move(path)),
      within_(path_ + "/" + std::string(storage::kUnfinishedImport)),
      is_new_(is_new),
      disk_(std::make_unique<PosixDisk>(within_, dir_fd, -1)) {}

Result<std::unique_ptr<ImportTarget>> ImportTarget::begin(const std::string& given) {
  std::string path = given;
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  std::error_code error;
  const bool is_new = fs::create_directories(path, error);
  if (error) return trouble(path, error.message());
  TRY(check_empty(path));
  const std::string within = path + "/" + std::string(storage::kUnfinishedImport);
  fs::create_directory(within, error);
  if (error) return trouble(path, error.message());
  const int dir = ::open(within.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return trouble(within, std::strerror(errno));
  if (::flock(dir, LOCK_EX | LOCK_NB) != 0) {
    ::close(dir);
    return fail(Errc::busy, "another import is running in " + path);
  }
  std::unique_ptr<ImportTarget> target(new ImportTarget(path, is_new, dir));
  // What an earlier one left.
  TRY(remove_all_in(within));
  for (const std::string_view name : kMoved) fs::remove(path + "/" + std::string(name), error);
  return target;
}

ImportTarget::~ImportTarget() {
  // What has moved up already is nothing to a node, nor to the next import, as long as the other
  // folder says that this one was cut short.
  if (moves_) return;
  std::error_code ignored;
  fs::remove_all(within_, ignored);
  if (is_new_) fs::remove(path_, ignored);
}

Status ImportTarget::finish() {
  const std::string manifest(storage::kManifestName);
  TRY_ASSIGN(std::vector<std::string> names, disk_->list());
  std::erase_if(names, [](const std::string& name) { return name.starts_with("tmp."); });
  for (const std::string& name : names) TRY(sync_path(within_ + "/" + name));
  std::erase(names, manifest);
  moves_ = true;
  std::error_code error;
  const auto move_up = [&](const std::string& name) -> Status {
    fs::rename(within_ + "/" + name, path_ + "/" + name, error);
    return error ? Status(trouble(path_, error.message())) : Status();
  };
  for (const std::string& name : names) TRY(move_up(name));
  TRY(sync_path(path_));
  TRY(move_up(manifest));
  fs::remove_all(within_, error);
  if (error) return trouble(within_, error.message());
  TRY(sync_path(path_));
  const fs::path parent = fs::absolute(path_, error).parent_path();
  return sync_path(parent.string());
}

}  // namespace lockstep::host
