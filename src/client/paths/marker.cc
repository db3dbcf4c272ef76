#include "client/paths/marker.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cinttypes>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <tuple>
#include <utility>

#include "base/duration.h"
#include "client/paths/marker_format.h"
#include "client/paths/path_names.h"
#include "client/stream/backoff.h"

namespace lockstep::client {
namespace {

constexpr std::string_view kWholeMarker(kMarkerBytes, sizeof kMarkerBytes);
// Some file systems round times to this, so a younger file can change and keep its ctime.
constexpr std::time_t kTimeStepSeconds = 2;

// A file that is opened without the C library's open(), which the preloaded library replaces.
class RawFile {
 public:
  RawFile(const std::string& path, int flags)
      : descriptor_(static_cast<int>(
            ::syscall(SYS_openat, AT_FDCWD, path.c_str(), flags | O_CLOEXEC | O_NONBLOCK, 0666))) {}
  ~RawFile() {
    const int error = errno;
    if (descriptor_ >= 0) ::close(descriptor_);
    errno = error;
  }
  RawFile(const RawFile&) = delete;
  RawFile& operator=(const RawFile&) = delete;

  explicit operator bool() const { return descriptor_ >= 0; }
  [[nodiscard]] int get() const { return descriptor_; }

 private:
  const int descriptor_;
};

// A start script often runs as root, and the application as the owner of the folder.
void give_to_owner_of_folder(const std::string& path) {
  struct stat folder{};
  if (::geteuid() == 0 && ::stat(parent_of(path).c_str(), &folder) == 0)
    std::ignore = ::lchown(path.c_str(), folder.st_uid, folder.st_gid);
}

// These two set errno if they fail.
bool create_if_missing(const std::string& path) {
  if (!RawFile(path, O_WRONLY | O_CREAT | O_EXCL)) return errno == EEXIST;
  give_to_owner_of_folder(path);
  return true;
}

bool fill_if_empty(const std::string& path, std::string_view bytes) {
  if (!create_if_missing(path)) return false;
  struct stat found{};
  if (::lstat(path.c_str(), &found) == 0 && found.st_size > 0) return true;
  const RawFile file(path, O_WRONLY | O_NOFOLLOW);
  if (!file) return false;
  const ssize_t written = ::pwrite(file.get(), bytes.data(), bytes.size(), 0);
  if (std::cmp_equal(written, bytes.size())) return ::fsync(file.get()) == 0 || errno == EINVAL;
  if (written > 0 && ::ftruncate(file.get(), 0) == 0) errno = ENOSPC;
  return false;
}

bool is_same_version(const struct stat& a, const struct stat& b) {
  const auto version = [](const struct stat& file) {
    return std::tie(file.st_dev, file.st_ino, file.st_size, file.st_ctim.tv_sec,
                    file.st_ctim.tv_nsec);
  };
  return version(a) == version(b);
}

std::unexpected<Error> cannot_access(const std::string& verb, const std::string& path) {
  const Errc code = errno == EACCES ? Errc::refused : Errc::io;
  const std::string cause = std::strerror(errno);
  return fail(code, "cannot " + verb + ' ' + path + ": " + cause +
                        ". Check the permissions of that file and its folder");
}

std::unexpected<Error> cannot_write_marker(const std::string& path) {
  const std::string cause = std::strerror(errno);
  return fail(Errc::io, "cannot write " + path + ", which stands for the cluster: " + cause +
                            ". Check that its parent exists, and that this user may write there. "
                            "If the cluster has tables, you can instead copy "
                            "lib/lockstep/marker.db to that path beforehand");
}

}  // namespace

Result<bool> file_starts_with(const std::string& path, std::string_view bytes) {
  const RawFile file(path, O_RDONLY);
  std::string start(bytes.size(), '\0');
  const ssize_t size = file ? ::pread(file.get(), start.data(), start.size(), 0) : -1;
  if (size < 0) return cannot_access("read", path);
  return std::cmp_equal(size, bytes.size()) && start == bytes;
}

Marker::Marker(std::string path) : path_(std::move(path)), note_(path_ + kNoteSuffix) {
  note_.insert(path_.rfind('/') + 1, ".");
}

Result<bool> Marker::is_present() {
  struct stat found{};
  if (::stat(path_.c_str(), &found) != 0) {
    if (errno == ENOENT) return false;
    return cannot_access("examine", path_);
  }
  if (is_settled_ && verified_ && is_same_version(*verified_, found)) return true;
  if (S_ISDIR(found.st_mode))
    return fail(Errc::exists,
                path_ +
                    " is a directory, but --file needs the path of a file. If --database has made "
                    "it, stop the programs that use it, check that it holds only LOCKSTEP.txt, and "
                    "remove it with `rm -r`. The data stays in the cluster");
  if (S_ISREG(found.st_mode) && found.st_size == 0) return false;
  if (S_ISREG(found.st_mode) && std::cmp_equal(found.st_size, kWholeMarker.size())) {
    const bool is_old = std::time(nullptr) - found.st_ctim.tv_sec > kTimeStepSeconds;
    const Result<bool> matches = file_starts_with(path_, kWholeMarker);
    if (matches && *matches) {
      verified_ = found;
      is_settled_ = is_old;
      return true;
    }
    // Another process may have deleted or emptied the file between the two calls.
    if (::stat(path_.c_str(), &found) != 0 || found.st_size == 0) return false;
    TRY(matches);
  }
  return fail(Errc::exists, path_ +
                                " is not Lockstep's marker, and the cluster would hide its data. "
                                "Putting a file there restores nothing. " +
                                kHowToLoadFile);
}

bool Marker::is_write_protected() const {
  return ::faccessat(AT_FDCWD, path_.c_str(), W_OK, AT_EACCESS) != 0 && errno == EACCES;
}

bool Marker::has_note() const {
  return ::access(note_.c_str(), F_OK) == 0;
}

std::string Marker::spare_note() const {
  struct stat marker{};
  if (::stat(path_.c_str(), &marker) != 0) return {};
  std::array<char, 64> name{};
  std::snprintf(name.data(), name.size(), kSpareNoteFormat, std::uintmax_t{marker.st_dev},
                std::uintmax_t{marker.st_ino});
  return name.data();
}

// The first file is deleted only once the second has the text, so this order cannot miss both.
std::string Marker::note_against_drops() const {
  for (const std::string& file : {note_ + ".new", note_, spare_note()})
    if (struct stat found{}; ::stat(file.c_str(), &found) == 0 && found.st_size > 0) return file;
  return {};
}

Status Marker::check_no_old_log() const {
  const std::string log = path_ + "-wal";
  struct stat found{};
  if (::stat(log.c_str(), &found) != 0 || !S_ISREG(found.st_mode) || found.st_size == 0) return {};
  return fail(Errc::exists, log +
                                " belongs to a former database file, and may hold commits that the "
                                "cluster lacks. Move it to where that file is now, or delete it");
}

// The refusal must hold from the moment that another process can see the marker. The note cannot
// come first, because a note without a marker means a deletion.
Status Marker::write(Drops drops) {
  const std::string draft = note_ + ".new";
  const bool refuses = drops == Drops::refused;
  if (!create_if_missing(path_)) return cannot_write_marker(path_);
  if (refuses && !fill_if_empty(draft, kNoteAgainstDrops) && note_against_drops().empty() &&
      !fill_if_empty(spare_note(), kNoteAgainstDrops))
    return cannot_access("write", note_);
  if (!fill_if_empty(path_, kWholeMarker)) return cannot_write_marker(path_);
  if (refuses && fill_if_empty(note_, kNoteAgainstDrops)) ::unlink(draft.c_str());
  complete();
  TRY(is_present());
  return {};
}

void Marker::complete() const {
  create_if_missing(note_);
  ::rmdir((path_ + "-wal").c_str());
}

Status Marker::write_note() const {
  if (!create_if_missing(note_)) return cannot_access("write", note_);
  return {};
}

// SQLite deletes the log of an empty database before it uses that, and fails on a directory.
Status Marker::keep_other_sqlites_out() {
  const std::string log = path_ + "-wal";
  if (struct stat found{};
      ::lstat(log.c_str(), &found) == 0 && S_ISREG(found.st_mode) && found.st_size == 0)
    ::unlink(log.c_str());
  if (::mkdir(log.c_str(), 0777) == 0) {
    give_to_owner_of_folder(log);
  } else if (const int error = errno; error != EEXIST && ::access(path_.c_str(), W_OK) != 0) {
    errno = error;
    return cannot_write_marker(path_);
  }
  if (is_present().value_or(false)) complete();
  return {};
}

Status Marker::create_empty() const {
  if (!create_if_missing(path_)) return cannot_write_marker(path_);
  return {};
}

Status Marker::remove_note() const {
  ::unlink((note_ + ".new").c_str());
  if (::unlink(note_.c_str()) != 0 && errno != ENOENT) return cannot_access("delete", note_);
  return {};
}

Status Marker::remove_stale_files() {
  if (struct stat found{}; ::stat(path_.c_str(), &found) == 0 && found.st_size > 0 &&
                           !(verified_ && is_same_version(*verified_, found)))
    return {};
  TRY(remove_note());
  if (::unlink(path_.c_str()) != 0 && errno != ENOENT) return cannot_access("delete", path_);
  return {};
}

Status Marker::with_locked_note(Duration timeout, const std::function<void()>& action) const {
  // NFS gives an exclusive lock only to a writer.
  const RawFile note(note_, ::access(note_.c_str(), W_OK) == 0 ? O_RDWR : O_RDONLY);
  if (!note) return errno == ENOENT ? Status{} : cannot_access("open", note_);
  for (Backoff backoff(timeout); ::flock(note.get(), LOCK_EX | LOCK_NB) != 0;) {
    if (errno != EWOULDBLOCK) return cannot_access("lock", note_);
    if (!backoff.wait(-1))
      return fail(Errc::busy,
                  "the reset of the cluster of " + path_ + " has held the lock on " + note_ +
                      " for " + to_string(timeout) +
                      ". Check the cluster, and the other processes that use this path");
  }
  struct stat locked{};
  struct stat current{};
  if (::fstat(note.get(), &locked) == 0 && ::stat(note_.c_str(), &current) == 0 &&
      locked.st_ino == current.st_ino)
    action();
  // Closing would not be enough, because a process that was forked meanwhile shares the lock.
  ::flock(note.get(), LOCK_UN);
  return {};
}

}  // namespace lockstep::client
