#include "host/archive/scratch_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <semaphore.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <set>
#include <thread>

#include "host/disk/posix_disk.h"

namespace lockstep::host {
namespace {

// Removes the folders on a thread of its own, because a signal handler may not list a directory.
// It is never destroyed.
class FolderCleaner {
 public:
  static FolderCleaner& instance() {
    static auto* const cleaner = new FolderCleaner();
    return *cleaner;
  }

  std::mutex mutex;  // Guards `folders`. After a signal it is held until the process has ended.
  std::set<std::string> folders;

 private:
  FolderCleaner() {
    ::sem_init(&signalled_, 0, 0);
    std::thread([this] { clean_after_signal(); }).detach();
    for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) {
      struct sigaction action{};
      if (::sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
      action.sa_flags = SA_RESTART;
      action.sa_handler = [](int received) {
        signal_ = received;
        ::sem_post(&signalled_);
      };
      ::sigaction(number, &action, nullptr);
    }
  }

  void clean_after_signal() {
    while (::sem_wait(&signalled_) != 0) continue;
    const std::scoped_lock lock(mutex);
    for (const std::string& folder : folders) {
      // The command is still running, and may create a file meanwhile.
      std::error_code error;
      do std::filesystem::remove_all(folder, error);
      while (error == std::errc::directory_not_empty);
    }
    std::signal(signal_, SIG_DFL);
    std::raise(signal_);
    ::_exit(128 + signal_);
  }

  static inline sem_t signalled_;
  static inline std::atomic<int> signal_;
};

}  // namespace

Result<std::unique_ptr<ScratchFolder>> ScratchFolder::create(const std::string& parent) {
  const char* const temporary = std::getenv("TMPDIR");
  std::string place = parent;
  if (place.empty()) place = temporary != nullptr && *temporary != '\0' ? temporary : "/tmp";
  const auto failed = [&] {
    return fail(Errc::io,
                fmt::format("cannot create a file in {}: {}{}", place, std::strerror(errno),
                            parent.empty() ? ". Set TMPDIR to a writable directory" : ""));
  };
  std::string path = place + "/lockstep-restore-XXXXXX";
  FolderCleaner& cleaner = FolderCleaner::instance();
  {
    const std::scoped_lock lock(cleaner.mutex);
    if (::mkdtemp(path.data()) == nullptr) return failed();
    cleaner.folders.insert(path);
  }
  std::unique_ptr<ScratchFolder> folder(new ScratchFolder(path));
  const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return failed();
  folder->disk_ = std::make_unique<PosixDisk>(path, directory, -1);
  return folder;
}

// SQLite does not always tell a full disk from an I/O error, so the free space is checked too.
std::string ScratchFolder::explain(const Error& error) const {
  constexpr std::uintmax_t kNearlyFullBytes = 1U << 20U;
  if (error.code != Errc::io && error.code != Errc::no_space) return error.text;
  std::error_code failed;
  const std::filesystem::space_info space = std::filesystem::space(path_, failed);
  const bool is_full = error.code == Errc::no_space || error.text.contains("space left") ||
                       (!failed && space.available < kNearlyFullBytes);
  if (!is_full) return error.text;
  return fmt::format(
      "{}. There is too little space in {} for the copies of the database: free some, or set "
      "TMPDIR to a directory with more",
      error.text, std::filesystem::path(path_).parent_path().string());
}

ScratchFolder::~ScratchFolder() {
  disk_.reset();
  FolderCleaner& cleaner = FolderCleaner::instance();
  const std::scoped_lock lock(cleaner.mutex);
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
  cleaner.folders.erase(path_);
}

}  // namespace lockstep::host
