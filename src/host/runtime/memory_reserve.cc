#include "host/runtime/memory_reserve.h"

#include <openssl/crypto.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <system_error>

#include "base/no_memory.h"
#include "host/runtime/large_blocks.h"

namespace lockstep::host {
namespace {

// Never touched: it takes addresses, and no memory. In parts, as others may take what is given up.
constexpr std::size_t kReservePartBytes = 4u << 20;
constexpr std::size_t kReserveParts = 12;
constexpr std::size_t kStrandsParts = 3;  // which no other thread gets
constexpr std::chrono::milliseconds kLanePatience{500};
constexpr std::chrono::milliseconds kMemoryPause{10};
constexpr std::chrono::seconds kMemoryPatience{30};
constexpr std::chrono::seconds kReservePatience{3};

constinit std::array<std::atomic<void*>, kReserveParts> reserve{};
constinit std::atomic<bool> is_short = false;
constinit std::atomic<bool> was_refused = false;  // since the last look
constinit thread_local bool may_use_reserve = false;
constinit thread_local int scopes_that_may_fail = 0;

// False: not all of it is there.
bool take_reserve() {
  return std::ranges::all_of(reserve, [](std::atomic<void*>& part) {
    if (part.load() != nullptr) return true;
    void* const pages = ::mmap(nullptr, kReservePartBytes, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages != MAP_FAILED) part.store(pages);
    return pages != MAP_FAILED;
  });
}

bool give_up_a_part(std::size_t kept) {
  return std::any_of(reserve.begin() + kept, reserve.end(), [](std::atomic<void*>& part) {
    void* const pages = part.exchange(nullptr);
    return pages != nullptr && ::munmap(pages, kReservePartBytes) == 0;
  });
}

void on_no_memory() {
  using Clock = std::chrono::steady_clock;
  was_refused.store(true);
  is_short.store(true);
  if (may_use_reserve && give_up_a_part(0)) return;
  // Who is back at once has been refused the same again.
  thread_local Clock::time_point since;
  thread_local Clock::time_point woke;
  const auto now = Clock::now();
  if (now - woke > 10 * kMemoryPause) since = now;
  // It was not the clients, then: what is held may be waiting for this very thread.
  if (now - since > kLanePatience && give_up_a_part(kStrandsParts)) {
    woke = now;
    return;
  }
  if (now - since > kMemoryPatience) {
    std::fputs(
        "fatal: out of memory: allocations have failed for 30 s; add memory or lower -max-memory\n",
        stderr);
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
  void prepare(void* block, std::size_t bytes) override { with_huge_pages(block, bytes); }
};

}  // namespace

void keep_memory_reserve() {
  (void)take_reserve();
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

bool memory_is_short() {
  return is_short.load(std::memory_order_relaxed);
}

bool look_at_memory() {
  static std::chrono::steady_clock::time_point refused_at;
  const auto now = std::chrono::steady_clock::now();
  const bool is_refused = was_refused.exchange(false);
  if (is_refused) refused_at = now;
  // It may never be whole again: what is free in the middle of a heap keeps its addresses.
  const bool lacks = is_refused || (!take_reserve() && now < refused_at + kReservePatience);
  is_short.store(lacks);
  return lacks;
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
