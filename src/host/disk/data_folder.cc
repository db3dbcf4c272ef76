// open_data_folder() of posix_disk.h: creating, checking and locking the folder, once at start.
#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "host/disk/posix_disk.h"
#include "host/os/client_memory.h"
#include "storage/inventory.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/slots.h"

namespace lockstep::host {

namespace {

std::unexpected<Error> trouble(const std::string& path, std::string_view what, int error) {
  const std::string advice =
      error == EACCES ? "; make it writable for uid " + std::to_string(::geteuid()) : "";
  return fail(Errc::io, "data directory " + path + " " + std::string(what) + ": " +
                            std::strerror(error) + advice);
}

// A folder that was just made must survive a power loss together with what is put into it.
Status sync_parent(const std::string& path, const std::string& made) {
  const std::size_t slash = made.find_last_of('/');
  const std::string parent = slash == std::string::npos ? "." : made.substr(0, slash + 1);
  const int fd = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return {};  // Legal: a parent that may be searched but not read.
  const int failed = ::fsync(fd) == 0 ? 0 : errno;
  ::close(fd);
  if (failed != 0 && failed != EINVAL) return trouble(path, "cannot be synced", failed);
  return {};
}

Status make_folders(const std::string& path) {
  for (std::size_t end = 1; end <= path.size(); ++end) {
    if (end != path.size() && path[end] != '/') continue;
    const std::string part = path.substr(0, end);
    if (::mkdir(part.c_str(), 0755) == 0) {
      TRY(sync_parent(path, part));
    } else if (errno != EEXIST) {
      const int error = errno;
      struct stat info{};
      if (::stat(part.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) continue;
      return trouble(path, "cannot be created", error);
    }
  }
  return {};
}

// Files and folders alike.
Result<std::vector<std::string>> all_names(const std::string& path) {
  DIR* const folder = ::opendir(path.c_str());
  if (folder == nullptr) return trouble(path, "cannot be read", errno);
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(folder)) names.emplace_back(entry->d_name);
  const int error = errno;
  ::closedir(folder);
  if (error != 0) return trouble(path, "cannot be read", error);
  return names;
}

// Before anything is written: a folder without a manifest is new, or is not for this node to touch.
Status check_whose(const std::string& path, int dir) {
  const std::string manifest(storage::kManifestName);
  struct stat info{};
  const bool is_there = ::fstatat(dir, manifest.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0;
  if (!is_there && errno != ENOENT) return trouble(path, "cannot be read", errno);
  TRY_ASSIGN(const auto names, all_names(path));
  // Ours gets its name with its length; one that has lost that stands beside other files of ours.
  const bool has_length = static_cast<std::size_t>(info.st_size) == 2 * storage::kSlotBytes;
  if (is_there && (has_length || !storage::found_of_ours(names).empty())) return {};
  auto is_new = storage::check_new_folder(names, path);
  if (is_new && is_there)
    return fail(Errc::refused, "data directory " + path +
                                   " has a file \"manifest\" that Lockstep did not create. Nothing "
                                   "was changed; choose another directory");
  if (is_new) return {};
  return fail(is_new.error().code, "data directory " + path + " " + is_new.error().text);
}

}  // namespace

Result<std::unique_ptr<PosixDisk>> open_data_folder(const std::string& given) {
  std::string path = given;
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  if (path.empty()) return fail(Errc::invalid, "the data directory path is empty");
  TRY(make_folders(path));
  const int dir = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return trouble(path, "cannot be opened", errno);
  if (auto whose = check_whose(path, dir); !whose) {
    ::close(dir);
    return std::unexpected(std::move(whose).error());
  }
  // Where an operator puts peers.json (api/life/recovery_file.h): it must be there to be found.
  if (::mkdirat(dir, "raft", 0755) != 0 && errno != EEXIST) {
    const int error = errno;
    ::close(dir);
    return trouble(path, "is not writable", error);
  }
  const std::string name(kLockName);
  const int lock = ::openat(dir, name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (lock < 0) {
    const int error = errno;
    ::close(dir);
    return trouble(path, "is not writable", error);
  }
  const std::uint64_t deferral_limit = std::min<std::uint64_t>(machine_memory() / 32, 512U << 20U);
  auto disk = std::make_unique<PosixDisk>(path, dir, lock, deferral_limit);
  if (::flock(lock, LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK)
      return fail(Errc::busy, "data directory " + path + " is in use by another process");
    return trouble(path, "cannot be locked", errno);
  }
  if (::faccessat(dir, ".", W_OK | X_OK, AT_EACCESS) != 0)
    return trouble(path, "is not writable", errno);
  return disk;
}

}  // namespace lockstep::host
