#include "host/memory_reserve.h"

#include <openssl/crypto.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <system_error>

#include "base/no_memory.h"

namespace lockstep::host {
namespace {

// Never touched: it takes addresses, and no memory.
constexpr std::size_t kReserveBytes = 32u << 20;
constexpr std::chrono::milliseconds kMemoryPause{10};
constexpr std::chrono::seconds kMemoryPatience{30};

constinit std::atomic<void*> reserve = nullptr;
constinit std::atomic<bool> was_short = false;
constinit thread_local bool may_use_reserve = false;
constinit thread_local int scopes_that_may_fail = 0;

void take_reserve() {
  if (reserve.load() != nullptr) return;
  void* const pages =
      ::mmap(nullptr, kReserveBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (pages != MAP_FAILED) reserve.store(pages);
}

void on_no_memory() {
  using Clock = std::chrono::steady_clock;
  was_short.store(true);
  if (void* const pages = may_use_reserve ? reserve.exchange(nullptr) : nullptr) {
    (void)::munmap(pages, kReserveBytes);
    return;
  }
  // Who is back at once has been refused the same again.
  thread_local Clock::time_point since;
  thread_local Clock::time_point woke;
  const auto now = Clock::now();
  if (now - woke > 10 * kMemoryPause) since = now;
  if (now - since > kMemoryPatience) {
    std::fputs("fatal: the machine has given this node no more memory for half a minute\n", stderr);
    ::_exit(1);
  }
  std::this_thread::sleep_for(kMemoryPause);
  woke = Clock::now();
}

class ReserveKeeper final : public MemoryKeeper {
 public:
  void may_fail(bool may) override { scopes_that_may_fail += may ? 1 : -1; }
  bool wait() override {
    if (scopes_that_may_fail > 0) return false;
    on_no_memory();
    return true;
  }
};

}  // namespace

void keep_memory_reserve() {
  take_reserve();
  static ReserveKeeper keeper;
  set_memory_keeper(keeper);
  (void)CRYPTO_set_mem_functions(
      [](std::size_t bytes, const char*, int) { return reallocate_or_wait(nullptr, bytes); },
      [](void* block, std::size_t bytes, const char*, int) {
        return reallocate_or_wait(block, bytes);
      },
      [](void* block, const char*, int) { std::free(block); });
}

void let_use_memory_reserve() {
  may_use_reserve = true;
}

bool memory_was_short() {
  if (was_short.exchange(false)) return true;
  take_reserve();
  return false;
}

std::thread start_thread_when_possible(const std::function<void()>& body) {
  for (;;) {
    try {
      return std::thread(body);
    } catch (const std::system_error&) {
      if (!wait_for_memory()) throw;
    }
  }
}

}  // namespace lockstep::host
