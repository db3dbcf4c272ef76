#include "host/cli/import_source.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "host/disk/posix_disk.h"

namespace lockstep::host {

namespace {

// Where SQLite's connections hold their locks ("Database File Format", 1.4), and what of it all
// hold that read.
constexpr off_t kLocksAt = 1 << 30;
constexpr off_t kLocksBytes = 512;
constexpr off_t kSharedAt = kLocksAt + 2;
constexpr off_t kSharedBytes = 510;

struct flock range_lock(short type, off_t at, off_t bytes) {
  struct flock lock{};
  lock.l_type = type;
  lock.l_whence = SEEK_SET;
  lock.l_start = at;
  lock.l_len = bytes;
  return lock;
}

// Opening a pipe would wait for somebody who writes to it.
Status check_regular(const std::string& path) {
  struct stat info{};
  if (::stat(path.c_str(), &info) != 0 || S_ISREG(info.st_mode)) return {};
  return fail(Errc::refused, path + " is not a regular file");
}

Result<int> open_plain(const std::string& path) {
  TRY(check_regular(path));
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd >= 0) return fd;
  const Errc code = errno == ENOENT ? Errc::not_found : Errc::invalid;
  return fail(code, path + ": " + std::strerror(errno));
}

std::unexpected<Error> in_use(int fd, const std::string& why) {
  ::close(fd);
  return fail(Errc::busy, why);
}

}  // namespace

ImportSource::ImportSource(std::string folder, std::string locked, int lock_fd)
    : folder_(std::move(folder)), locked_(std::move(locked)), lock_fd_(lock_fd), marks_(marks()) {}

ImportSource::~ImportSource() {
  ::close(lock_fd_);
}

// An rqlite node has a lock on its log for as long as it runs.
Result<std::unique_ptr<ImportSource>> ImportSource::open_folder(const std::string& path) {
  const std::string log = path + "/raft.db";
  const auto fd = open_plain(log);
  if (!fd && fd.error().code == Errc::not_found)
    return fail(Errc::invalid, path + " is not an rqlite data directory: it has no raft.db");
  if (!fd) return std::unexpected(fd.error());
  if (::flock(*fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return in_use(*fd, "an rqlite node is running on " + path + ": stop it first");
  return std::unique_ptr<ImportSource>(new ImportSource(path, log, *fd));
}

Result<std::unique_ptr<ImportSource>> ImportSource::open_file(const std::string& path) {
  TRY_ASSIGN(const int fd, open_plain(path));
  struct flock lock = range_lock(F_WRLCK, kLocksAt, kLocksBytes);
  if (::fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) {
    const std::string who = lock.l_pid > 0 ? " (pid " + std::to_string(lock.l_pid) + ")" : "";
    return in_use(fd, path + " is open in another process" + who + ": close it there first");
  }
  // Whoever opens it now can read it, and not take away its write-ahead file.
  lock = range_lock(F_RDLCK, kSharedAt, kSharedBytes);
  (void)::fcntl(fd, F_OFD_SETLK, &lock);  // Legal: a file system without locks.
  const std::string folder = std::filesystem::path(path).parent_path().string();
  return std::unique_ptr<ImportSource>(new ImportSource(folder, path, fd));
}

Result<std::vector<std::string>> ImportSource::list(const std::string& folder) {
  const std::string path = folder.empty() ? folder_ : folder_ + "/" + folder;
  std::error_code error;
  std::vector<std::string> names;
  for (auto at = std::filesystem::directory_iterator(path, error);
       !error && at != std::filesystem::directory_iterator(); at.increment(error))
    names.push_back(at->path().filename().string());
  if (error == std::errc::no_such_file_or_directory)
    return fail(Errc::not_found, path + ": " + error.message());
  if (error) return fail(Errc::io, "list " + path + ": " + error.message());
  std::ranges::sort(names);
  return names;
}

Result<std::unique_ptr<env::File>> ImportSource::open(const std::string& path) {
  const std::string whole = folder_ + "/" + path;
  TRY(check_regular(whole));
  return open_to_read(whole);
}

ImportSource::Marks ImportSource::marks() const {
  Marks marks;
  for (const char* suffix : {"", "-wal", "-journal"}) {
    struct stat info{};
    const bool there = ::stat((locked_ + suffix).c_str(), &info) == 0;
    marks.insert(marks.end(), {there ? 1 : 0, info.st_size, info.st_mtim.tv_sec,
                               info.st_mtim.tv_nsec, static_cast<std::int64_t>(info.st_ino)});
  }
  return marks;
}

Status ImportSource::check_unchanged() const {
  if (marks() == marks_) return {};
  return fail(
      Errc::busy,
      locked_ + " changed during the import; stop the program that uses it and import again");
}

}  // namespace lockstep::host
