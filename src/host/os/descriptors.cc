#include "host/os/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace lockstep::host {
namespace {

// Of the node's own files and links hardly a hundred are open at a time.
constexpr std::uint64_t kKeptMax = 2048;
constexpr std::uint64_t kSpoolsMax = 4096;
constexpr std::uint64_t kTempFilesMax = 512;
constexpr std::uint64_t kUnlimited = 1u << 20;

int open_nothing() {
  return ::open("/dev/null", O_RDONLY | O_CLOEXEC);
}

}  // namespace

DescriptorShares share_descriptors(std::uint64_t descriptors) {
  const std::uint64_t spools = std::min(descriptors / 10, kSpoolsMax);
  const std::uint64_t kept = std::min(descriptors / 2, kKeptMax + spools);
  const std::uint64_t links = std::min(descriptors / 2, kKeptMax) / 2;
  return {.clients = static_cast<std::size_t>(std::max<std::uint64_t>(descriptors - kept, 1)),
          .links = static_cast<std::size_t>(std::max<std::uint64_t>(links, 1)),
          .spools = static_cast<std::size_t>(spools),
          .temp_files = static_cast<std::size_t>(std::min(descriptors / 40, kTempFilesMax))};
}

DescriptorShares share_descriptors() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return share_descriptors(1024);
  return share_descriptors(std::min<std::uint64_t>(limit.rlim_cur, kUnlimited));
}

SpareDescriptors::SpareDescriptors(std::size_t count) : count_(count) {
  restock();
}

SpareDescriptors::~SpareDescriptors() {
  for (const int fd : spares_) ::close(fd);
}

bool SpareDescriptors::spend() {
  const int error = errno;
  if (error != EMFILE && error != ENFILE) return false;
  const std::lock_guard lock(mutex_);
  if (spares_.empty()) return false;
  ::close(spares_.back());
  spares_.pop_back();
  errno = error;
  return true;
}

void SpareDescriptors::restock() {
  const std::lock_guard lock(mutex_);
  while (spares_.size() < count_) {
    const int fd = open_nothing();
    if (fd < 0) return;
    spares_.push_back(fd);
  }
}

}  // namespace lockstep::host
