#include "host/disk/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <expected>
#include <utility>

#include "base/check.h"
#include "host/disk/deferred_writes.h"
#include "host/disk/write_behind.h"
#include "host/os/hardware.h"

#include "host/disk/direct_read.h"
#include "host/os/disk_wait.h"
#include "host/os/file_mapping.h"
#include "sql/util/file_layout.h"
#include "sql/vfs/temp_names.h"

namespace lockstep::host {

class FileSizeLimitReport {
 public:
  explicit FileSizeLimitReport(LogSink& log) : log_(log) {}

  void reached_by(const std::string& path) {
    if (logged_.exchange(true)) return;
    rlimit limit{};
    const bool is_ulimit =
        ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
    const std::string cause =
        is_ulimit ? std::to_string(limit.rlim_cur) +
                        " bytes (ulimit -f, or LimitFSIZE under systemd). Raise the limit and "
                        "restart the node"
                  : "its file system. Move the data directory to another file system";
    log_.write(LogLevel::error, "disk",
               path + " cannot grow beyond the file size limit of " + cause +
                   "; until then the node reports a full disk, but freeing space does not help");
  }

 private:
  LogSink& log_;
  std::atomic<bool> logged_ = false;
};

namespace {

constexpr std::size_t kNameMax = 255;
constexpr std::size_t kSpares = 16;

// Linux caches a file in pieces as long as the writes that made it, and goes through the whole
// piece at each sync of one of its blocks. A long run of zeros is a file written ahead, which will
// be overwritten and synced block by block: made in short steps, each of those takes a tenth less.
std::size_t step_for(std::string_view bytes) {
  constexpr std::size_t kZerosStep = 8 * 1024;
  const bool is_ahead = bytes.size() >= WriteBehind::kPortionBytes && bytes.front() == '\0' &&
                        bytes.starts_with(bytes.substr(1));
  return is_ahead ? kZerosStep : bytes.size();
}

// What a disk, or a file system that checks its blocks, says of bytes that it has lost.
bool is_damage(int error) {
  return error == EIO || error == EUCLEAN || error == EBADMSG || error == EILSEQ ||
         error == ENODATA;
}

Errc code_of(int error) {
  if (error == ENOSPC || error == EDQUOT || error == EFBIG) return Errc::no_space;
  if (error == ENOENT) return Errc::not_found;
  return Errc::io;
}

std::unexpected<Error> failed(std::string_view what, const std::string& path, int error) {
  const char* const hint = error == EFBIG ? " (raise ulimit -f, or LimitFSIZE under systemd)" : "";
  return fail(code_of(error), std::string(what) + " " + path + ": " + std::strerror(error) + hint);
}

template <class Call>
auto restarting(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// Whether it is a file, or a link, which leads to one if the name is ours; or errno. A file that
// cannot be looked at must not look like one that is not there: a segment of the log would be gone,
// and the next one take its name.
std::expected<bool, int> tells_a_file(int dir_fd, const dirent& entry) {
  if (entry.d_type != DT_UNKNOWN) return entry.d_type == DT_REG || entry.d_type == DT_LNK;
  struct stat info{};
  if (::fstatat(dir_fd, entry.d_name, &info, AT_SYMLINK_NOFOLLOW) == 0)
    return S_ISREG(info.st_mode) || S_ISLNK(info.st_mode);
  if (errno == ENOENT) return false;  // Removed since the listing began.
  return std::unexpected(errno);
}

// Something else has that name. `fd` and `error`: what came of opening it.
bool is_no_file(int dir_fd, const std::string& name, int fd, int error) {
  struct stat info{};
  if (fd >= 0) return ::fstat(fd, &info) == 0 && !S_ISREG(info.st_mode);
  if (error != ENOENT) return error == EISDIR || error == ELOOP || error == ENXIO;
  return ::fstatat(dir_fd, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(info.st_mode);
}

bool name_is_legal(std::string_view name) {
  const auto legal = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  return !name.empty() && name.size() <= kNameMax && name != "." && name != ".." &&
         name != kLockName && std::ranges::all_of(name, legal);
}

Status check_name(std::string_view name) {
  if (name_is_legal(name)) return {};
  return fail(Errc::invalid, "illegal file name \"" + std::string(name) + "\"");
}

class PosixFile final : public env::File {
 public:
  // `deferred` is null, or shared by all handles of the file.
  PosixFile(std::string path, int fd, std::shared_ptr<FileSizeLimitReport> limit_report,
            std::shared_ptr<DeferredWrites> deferred = nullptr, std::uint64_t mapped_bytes_max = 0)
      : path_(std::move(path)),
        fd_(fd),
        limit_report_(std::move(limit_report)),
        behind_(fd, std::move(deferred)),
        mapping_(FileMapping::of(fd, mapped_bytes_max)) {}
  ~PosixFile() override {
    mapping_ = nullptr;
    ::close(fd_);
  }

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    const DiskWaitScope wait;
    if (into.size() == sql::kPageBytes && mapping_ && is_serving_read() &&
        mapping_->copy(fd_, offset, into))
      return into.size();
    std::size_t got = 0;
    while (got < into.size()) {
      const ssize_t n = restarting([&] {
        return ::pread(fd_, into.data() + got, into.size() - got, static_cast<off_t>(offset + got));
      });
      if (n < 0) return failed_to_read(errno);
      if (n == 0) break;
      got += static_cast<std::size_t>(n);
    }
    return got;
  }

  Result<std::size_t> read_afresh(std::uint64_t offset, std::span<char> into) override {
    const auto got = read_directly(fd_, offset, into);
    if (got) return *got;
    if (is_damage(got.error())) return failed_to_read(got.error());
    leave_to_disk(offset, into.size());
    return read(offset, into);
  }

  Status write(std::uint64_t offset, std::string_view bytes) override {
    const env::ByteRange range{.offset = offset, .bytes = bytes.size()};
    const std::size_t step = step_for(bytes);
    while (!bytes.empty()) {
      const ssize_t n = restarting([&] {
        return ::pwrite(fd_, bytes.data(), std::min(step, bytes.size()),
                        static_cast<off_t>(offset));
      });
      if (n < 0) return failed_to_grow("write", errno);
      if (n == 0) return fail(Errc::io, "write " + path_ + ": nothing was written");
      offset += static_cast<std::uint64_t>(n);
      bytes.remove_prefix(static_cast<std::size_t>(n));
    }
    return stays_ ? Status() : written_back(behind_.after_write(range));
  }

  Status sync() override {
    TRY(written_back(behind_.before_sync()));
    if (restarting([&] { return sync_data(fd_); }) == 0) return {};
    return fail(Errc::io, "sync " + path_ + ": " + std::strerror(errno));
  }

  Status truncate(std::uint64_t size) override {
    if (restarting([&] { return ::ftruncate(fd_, static_cast<off_t>(size)); }) == 0) return {};
    return failed_to_grow("truncate", errno);
  }

  Result<std::uint64_t> size() override {
    struct stat info{};
    if (::fstat(fd_, &info) != 0) return failed("size of", path_, errno);
    return static_cast<std::uint64_t>(info.st_size);
  }

  void discard(std::uint64_t offset, std::uint64_t bytes) override {
    (void)::fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
                      static_cast<off_t>(bytes));
  }

  void leave_to_disk(std::uint64_t offset, std::uint64_t bytes) override {
    (void)::posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes),
                          POSIX_FADV_DONTNEED);
  }

  void stay_in_memory() override { stays_ = true; }

 private:
  [[nodiscard]] std::unexpected<Error> failed_to_read(int error) const {
    if (!is_damage(error)) return failed("read", path_, error);
    return fail(Errc::corrupt, "read " + path_ + ": " + std::strerror(error));
  }

  std::unexpected<Error> failed_to_grow(std::string_view what, int error) {
    if (error == EFBIG && limit_report_) limit_report_->reached_by(path_);
    return failed(what, path_, error);
  }

  [[nodiscard]] Status written_back(int error) const {
    if (error == 0) return {};
    return fail(Errc::io, "write back " + path_ + ": " + std::strerror(error));
  }

  std::string path_;
  int fd_;
  std::shared_ptr<FileSizeLimitReport> limit_report_;
  WriteBehind behind_;
  std::shared_ptr<FileMapping> mapping_;  // May be null.
  bool stays_ = false;
};

}  // namespace

Result<std::unique_ptr<env::File>> open_to_read(const std::string& path) {
  const int fd = restarting([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); });
  if (fd < 0) return failed("open", path, errno);
  return std::make_unique<PosixFile>(path, fd, nullptr);
}

PosixDisk::PosixDisk(std::string folder, int dir_fd, int lock_fd, std::uint64_t deferral_limit)
    : folder_(std::move(folder)),
      dir_fd_(dir_fd),
      lock_fd_(lock_fd),
      spares_(kSpares),
      deferral_limit_(deferral_limit),
      deferred_wal_(std::make_shared<DeferredWrites>(deferral_limit_)) {
  CHECK(dir_fd_ >= 0);
}

PosixDisk::~PosixDisk() {
  ::close(dir_fd_);
  if (lock_fd_ >= 0) ::close(lock_fd_);
}

Result<std::unique_ptr<env::File>> PosixDisk::open(std::string_view name, env::OpenMode mode) {
  TRY(check_name(name));
  const std::string file(name);
  const int flags = O_RDWR | O_CLOEXEC | (mode == env::OpenMode::create ? O_CREAT : 0);
  const int fd = spares_.open(
      [&] { return restarting([&] { return ::openat(dir_fd_, file.c_str(), flags, 0644); }); });
  // Who wants such a file can do without, as on a full disk.
  if (fd < 0 && (errno == EMFILE || errno == ENFILE) && sql::is_temp_file_name(name))
    return fail(Errc::no_space, "cannot create a temporary file: too many open files (ulimit -n)");
  const int error = errno;
  const std::string path = folder_ + "/" + file;
  if (is_no_file(dir_fd_, file, fd, error)) {
    if (fd >= 0) ::close(fd);
    return fail(Errc::refused,
                path + " is not a regular file or a link to one; restore the original file");
  }
  if (fd < 0) return failed("open", path, error);
  auto deferred = name == sql::kWalName ? deferred_wal_ : nullptr;
  if (sql::is_temp_file_name(name)) deferred = std::make_shared<DeferredWrites>(deferral_limit_);
  const bool has_pages = name == sql::kMainName || name == sql::kWalName;
  return std::make_unique<PosixFile>(path, fd, limit_report_, std::move(deferred),
                                     has_pages ? mapped_bytes_max_ : 0);
}

void PosixDisk::report_file_size_limit(LogSink& log) {
  limit_report_ = std::make_shared<FileSizeLimitReport>(log);
}

Status PosixDisk::remove(std::string_view name) {
  TRY(check_name(name));
  const std::string file(name);
  if (::unlinkat(dir_fd_, file.c_str(), 0) != 0)
    return failed("remove", folder_ + "/" + file, errno);
  claims_.removed(file);
  return {};
}

Status PosixDisk::rename(std::string_view from, std::string_view to) {
  TRY(check_name(from));
  TRY(check_name(to));
  const std::string source(from);
  const std::string target(to);
  if (::renameat(dir_fd_, source.c_str(), dir_fd_, target.c_str()) != 0)
    return failed("rename", folder_ + "/" + source + " to " + target, errno);
  claims_.renamed(source, target);
  return {};
}

Status PosixDisk::sync_dir() {
  if (restarting([&] { return ::fsync(dir_fd_); }) == 0) return {};
  return fail(Errc::io, "sync directory " + folder_ + ": " + std::strerror(errno));
}

Status PosixDisk::claim(std::string_view name, env::ByteRange range) {
  TRY(check_name(name));
  return claims_.take(dir_fd_, folder_, std::string(name), range);
}

std::optional<env::Disk::Space> PosixDisk::space() {
  struct statvfs info{};
  // ramfs, an unlimited tmpfs and some FUSE file systems report a size of 0.
  if (::fstatvfs(dir_fd_, &info) != 0 || info.f_blocks == 0) return std::nullopt;
  return Space{.free_bytes = std::uint64_t{info.f_bavail} * info.f_frsize,
               .total_bytes = std::uint64_t{info.f_blocks} * info.f_frsize};
}

Result<std::vector<std::string>> PosixDisk::list() {
  // A descriptor of its own: fdopendir() takes it over, and its position is not shared.
  const int fd =
      spares_.open([&] { return ::openat(dir_fd_, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  if (fd < 0) return failed("list", folder_, errno);
  DIR* dir = ::fdopendir(fd);
  if (dir == nullptr) {
    const int error = errno;
    ::close(fd);
    return failed("list", folder_, error);
  }
  std::vector<std::string> names;
  int error = 0;
  for (;;) {
    errno = 0;
    const dirent* entry = ::readdir(dir);
    if (entry == nullptr) {
      error = errno;
      break;
    }
    if (!name_is_legal(entry->d_name)) continue;
    const auto is_file = tells_a_file(dir_fd_, *entry);
    if (!is_file) error = is_file.error();
    if (!is_file) break;
    if (*is_file) names.emplace_back(entry->d_name);
  }
  ::closedir(dir);
  if (error != 0) return failed("list", folder_, error);
  std::ranges::sort(names);
  return names;
}

}  // namespace lockstep::host
