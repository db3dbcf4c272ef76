#include "host/disk/file_claims.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <thread>
#include <utility>

namespace lockstep::host {

namespace {

// Whoever only has a look is gone by then.
constexpr auto kPatience = std::chrono::seconds(2);
constexpr auto kPause = std::chrono::milliseconds(10);

struct flock lock_of(env::ByteRange range) {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  lock.l_start = static_cast<off_t>(range.offset);
  lock.l_len = static_cast<off_t>(range.bytes);
  return lock;
}

bool is_held_by_others(int error) {
  return error == EAGAIN || error == EACCES;
}

// The errno of the last attempt; 0: locked.
int lock_patiently(int fd, env::ByteRange range) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  for (;;) {
    struct flock lock = lock_of(range);
    if (::fcntl(fd, F_OFD_SETLK, &lock) == 0) return 0;
    const int error = errno;
    if (error == EINTR) continue;
    if (!is_held_by_others(error) || std::chrono::steady_clock::now() >= deadline) return error;
    std::this_thread::sleep_for(kPause);
  }
}

// " (pid N)", if that can be told.
std::string holder(int fd, env::ByteRange range) {
  struct flock lock = lock_of(range);
  const bool known = ::fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  return known && lock.l_pid > 0 ? " (pid " + std::to_string(lock.l_pid) + ")" : "";
}

}  // namespace

FileClaims::~FileClaims() {
  for (const auto& [name, fd] : claimed_) ::close(fd);
}

Status FileClaims::take(int dir_fd, const std::string& folder, const std::string& name,
                        env::ByteRange range) {
  const std::lock_guard lock(mutex_);
  if (claimed_.contains(name)) return {};
  const std::string path = folder + "/" + name;
  const int fd = ::openat(dir_fd, name.c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0) {
    const Errc code = errno == ENOENT ? Errc::not_found : Errc::io;
    return fail(code, "open " + path + ": " + std::strerror(errno));
  }
  const int error = lock_patiently(fd, range);
  if (error == 0) {
    claimed_.emplace(name, fd);
    return {};
  }
  const std::string who = holder(fd, range);
  ::close(fd);
  if (is_held_by_others(error))
    return fail(Errc::busy, path + " is open in another process" + who + ": close it there first");
  return fail(Errc::io, "lock " + path + ": " + std::strerror(error));
}

// Not before the file has its new name: until then the one that it replaces is guarded, too.
void FileClaims::renamed(const std::string& from, const std::string& to) {
  const std::lock_guard lock(mutex_);
  auto claim = claimed_.extract(from);
  const auto replaced = claimed_.find(to);
  if (replaced != claimed_.end()) {
    ::close(replaced->second);
    claimed_.erase(replaced);
  }
  if (claim.empty()) return;
  claim.key() = to;
  claimed_.insert(std::move(claim));
}

void FileClaims::removed(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto claim = claimed_.find(name);
  if (claim == claimed_.end()) return;
  ::close(claim->second);
  claimed_.erase(claim);
}

}  // namespace lockstep::host
