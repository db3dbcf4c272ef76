#include "client/process_id.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <new>

namespace lockstep::client {
namespace {

using CachedId = std::atomic<pid_t>;

CachedId* make_cached_id() noexcept;

// It is null before this file is initialized, and where the kernel cannot clear it.
CachedId* const cached_id = make_cached_id();

// The kernel zeroes this page in a child, even if that was made by _Fork() or clone(), which run no
// handlers. The handler is for emulators such as QEMU, which may accept the advice and ignore it.
CachedId* make_cached_id() noexcept {
  void* const page =
      ::mmap(nullptr, sizeof(CachedId), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  const auto forget = [] {
    if (cached_id != nullptr) *cached_id = 0;
  };
  if (::madvise(page, sizeof(CachedId), MADV_WIPEONFORK) == 0 &&
      ::pthread_atfork(nullptr, nullptr, forget) == 0)
    return new (page) CachedId(0);
  ::munmap(page, sizeof(CachedId));
  return nullptr;
}

}  // namespace

pid_t current_process() {
  if (cached_id == nullptr) return ::getpid();
  if (const pid_t known = *cached_id; known != 0) return known;
  // A signal handler may fork between the system call and the store.
  while (*cached_id != ::getpid()) *cached_id = ::getpid();
  return *cached_id;
}

}  // namespace lockstep::client
