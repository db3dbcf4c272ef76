#include "chaos/agent/data_disk.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <thread>

#include "chaos/util/system_failure.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

namespace fs = std::filesystem;

// Of linux/ext4.h, which is not among the headers for programs: stop all writing, and forget the
// journal that is in memory.
constexpr unsigned long kShutdown = _IOR('X', 125, std::uint32_t);
constexpr std::uint32_t kWithoutLogFlush = 2;
constexpr std::size_t kCanaryBytes = 4096;
constexpr off_t kPageBytes = 4096;  // of the database
constexpr int kUnmountTries = 200;
constexpr int kFillRounds = 50;
constexpr unsigned kLoopDevices = 32;

// Closes itself; -1 if it could not be opened.
class File {
 public:
  File(const std::string& path, int flags)
      : descriptor_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {}
  ~File() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  [[nodiscard]] int get() const { return descriptor_; }

 private:
  int descriptor_;
};

}  // namespace

DataDisk::~DataDisk() {
  if (own()) (void)::umount2(folder_.c_str(), MNT_DETACH);
  if (kept_ >= 0) ::close(kept_);
}

Status DataDisk::prepare() {
  std::error_code error;
  fs::create_directories(folder_, error);
  if (error) return fail(Errc::io, folder_ + ": " + error.message());
  if (uid_ && ::chown(folder_.c_str(), *uid_, *uid_) != 0)
    return system_failure("chown " + folder_);
  return {};
}

Status DataDisk::mount_own(std::uint64_t bytes) {
  // Under the folder, where the mounted disk will hide it.
  const std::string memory = folder_ + "/memory";
  ::mkdir(memory.c_str(), 0700);
  if (::mount("tmpfs", memory.c_str(), "tmpfs", 0, "mode=700") != 0)
    return system_failure("cannot mount a tmpfs on " + memory);
  const std::string image = memory + "/disk";
  {
    const File file(image, O_RDWR | O_CREAT);
    if (::ftruncate(file.get(), static_cast<off_t>(bytes)) != 0) return system_failure(image);
  }
  // The file stays reachable through its descriptor's link once the folder is covered.
  kept_ = ::open(image.c_str(), O_RDWR | O_CLOEXEC);
  image_ = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(kept_);
  const auto made = run_tool({"mkfs.ext4", "-q", "-F", "-m", "0", "-b", "4096", image_});
  const Status mounted = made ? mount_image() : Status(std::unexpected(made.error()));
  if (!mounted) image_.clear();
  TRY(mounted);
  return write_canary('A', true);
}

Status DataDisk::mount_image() {
  // A container's /dev does not know loop devices that were made after it.
  for (unsigned i = 0; i < kLoopDevices; ++i)
    (void)::mknod(("/dev/loop" + std::to_string(i)).c_str(), S_IFBLK | 0600, makedev(7, i));
  TRY(run_tool({"mount", "-o", "loop", image_, folder_}));
  if (uid_ && ::chown(folder_.c_str(), *uid_, *uid_) != 0)
    return system_failure("chown " + folder_);
  return {};
}

// Overwritten in place: only then does nothing but its own sync bring it to the disk.
Status DataDisk::write_canary(char letter, bool sync) {
  const std::string text(kCanaryBytes, letter);
  const File file(canary(), O_RDWR | O_CREAT);
  if (::pwrite(file.get(), text.data(), text.size(), 0) != static_cast<ssize_t>(text.size()))
    return system_failure(canary());
  if (sync && ::fsync(file.get()) != 0) return system_failure(canary());
  return {};
}

// A plain folder lies on a disk that others use.
Status DataDisk::demand_own() const {
  if (!own())
    return fail(Errc::refused, "disk faults need an agent that was started with --disk-mib");
  return {};
}

Status DataDisk::cut_power() {
  TRY(demand_own());
  TRY(write_canary('B', false));
  const File folder(folder_, O_RDONLY | O_DIRECTORY);
  std::uint32_t how = kWithoutLogFlush;
  if (::ioctl(folder.get(), kShutdown, &how) != 0)
    return system_failure("cannot shut down the node's file system");
  out_of_order_ = true;
  return {};
}

// A plain remount is refused while files are open for writing.
Status DataDisk::refuse_writes() {
  TRY(demand_own());
  // Some kernels do it and report a failure: the write decides.
  (void)::mount(nullptr, folder_.c_str(), nullptr, MS_REMOUNT, "abort");
  const File probe(folder_ + "/lost+found/probe", O_RDWR | O_CREAT | O_TRUNC);
  if (probe.get() >= 0 && ::write(probe.get(), "x", 1) == 1)
    return fail(Errc::io, "the file system still accepts writes");
  out_of_order_ = true;
  return {};
}

Status DataDisk::mount_again() {
  TRY(demand_own());
  int tries = 0;
  // EINVAL: an earlier try came so far.
  while (::umount2(folder_.c_str(), 0) != 0 && errno != EINVAL) {
    if (errno != EBUSY || ++tries == kUnmountTries) return system_failure("umount " + folder_);
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  TRY(mount_image());
  out_of_order_ = false;
  return {};
}

Result<std::string> DataDisk::restore_power() {
  TRY(mount_again());
  char letter = '?';
  {
    const File file(canary(), O_RDONLY);
    if (::pread(file.get(), &letter, 1, 0) != 1) return system_failure(canary());
  }
  if (letter == 'A') return "unsynced writes were discarded";
  TRY(write_canary('A', true));  // Or no later cut could be seen either.
  return fail(Errc::corrupt, "the power cut had no effect: an unsynced test write survived");
}

// Takes what is left; false: the last bytes were not to be had.
bool DataDisk::take_rest(int filler) const {
  struct statvfs space{};
  struct stat file{};
  if (::fstatvfs(filler, &space) != 0 || ::fstat(filler, &file) != 0) return false;
  for (auto left = static_cast<off_t>(space.f_bavail * space.f_frsize); left >= 4096; left /= 2)
    if (::posix_fallocate(filler, file.st_size, left) == 0) return true;
  return false;
}

Result<std::string> DataDisk::fill() {
  TRY(demand_own());
  const File file(filler(), O_RDWR | O_CREAT);
  const std::string text(1u << 16, 'x');
  // The node writes and removes files meanwhile.
  for (int round = 0; round < kFillRounds; ++round) {
    while (take_rest(file.get())) {
    }
    const File probe(folder_ + "/lost+found/probe", O_RDWR | O_CREAT | O_TRUNC);
    const ssize_t written = ::write(probe.get(), text.data(), text.size());
    if (written == static_cast<ssize_t>(text.size())) continue;
    if (written < 0 && errno != ENOSPC) return system_failure("test write");
    return std::string("no space left for 64 KiB");
  }
  return fail(Errc::io, "the disk could not be filled");
}

Result<std::string> DataDisk::make_room() {
  if (::unlink(filler().c_str()) != 0) return system_failure(filler());
  // Or the filler would be there again after a power cut.
  if (::fsync(File(folder_ + "/lost+found", O_RDONLY).get()) != 0) return system_failure(folder_);
  struct statvfs space{};
  if (::statvfs(folder_.c_str(), &space) != 0 || space.f_bavail == 0)
    return fail(Errc::io, "the disk is still full");
  return std::to_string((space.f_bavail * space.f_frsize) >> 20) + " MiB free";
}

Result<std::string> DataDisk::wipe() {
  std::error_code error;
  const auto files = fs::remove_all(folder_ + "/data", error);
  if (error) return fail(Errc::io, folder_ + ": " + error.message());
  if (files == 0) return fail(Errc::not_found, "there is no data directory to wipe");
  return std::to_string(files) + " files removed";
}

Result<std::string> DataDisk::copy() {
  drop_copy();
  TRY(run_tool({"cp", "-a", folder_ + "/data", older()}));
  // Or the next power cut would make of an old disk a damaged one.
  for (const auto& each : fs::recursive_directory_iterator(older()))
    if (::fsync(File(each.path(), O_RDONLY).get()) != 0) return system_failure(each.path());
  return "copied";
}

Result<std::string> DataDisk::roll_back() {
  if (!fs::exists(older()))
    return fail(Errc::not_found, "there is no earlier copy of the data directory");
  TRY_ASSIGN(const std::string wiped, wipe());
  if (::rename(older().c_str(), (folder_ + "/data").c_str()) != 0 ||
      ::fsync(File(folder_, O_RDONLY).get()) != 0)
    return system_failure(older());
  return wiped + " and replaced by an earlier copy";
}

void DataDisk::drop_copy() {
  std::error_code ignored;
  fs::remove_all(older(), ignored);
}

// In each page, since nobody reads one whose successor is in the write-ahead file.
Result<std::string> DataDisk::rot(std::uint64_t seed) {
  const std::string path = folder_ + "/data/db.sqlite";
  const File file(path, O_RDWR);
  unsigned char byte = 0;
  off_t pages = 0;
  for (auto at = static_cast<off_t>(seed % kPageBytes); ::pread(file.get(), &byte, 1, at) == 1;
       at += kPageBytes, ++pages) {
    byte ^= 1u << (seed / kPageBytes % 8);
    if (::pwrite(file.get(), &byte, 1, at) != 1) return system_failure(path);
  }
  if (pages == 0 || ::fsync(file.get()) != 0) return system_failure(path);
  return "flipped one bit in each of " + std::to_string(pages) + " pages";
}

}  // namespace lockstep::chaos
