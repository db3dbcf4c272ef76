#include "host/runtime/large_blocks.h"

#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <thread>

#include "base/no_memory.h"
#include "host/os/process_facts.h"
#include "host/runtime/relay.h"

namespace lockstep::host {
namespace {

constexpr std::chrono::seconds kQuietTime{1};
// Pages that were touched for the first time, after which there may be holes worth looking for.
constexpr long kTrimFaults = 2048;
// What is held for slow clients becomes holes long after it was touched: a process with so much is
// looked at now and then in any case.
constexpr std::uint64_t kMuchBytes = 96u << 20;
constexpr unsigned kQuietTimesToTrim = 10;

long page_faults() {
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  return usage.ru_minflt;
}

// Reading the figure allocates, and a failure here must not end the process.
bool has_much() {
  std::uint64_t bytes = 0;
  return if_there_is_memory([&] { bytes = resident_bytes(); }) && bytes >= kMuchBytes;
}

class Bin {
 public:
  Bin() {
    std::thread thread([this] { serve(); });
    (void)::pthread_setname_np(thread.native_handle(), "free");
    thread.detach();
  }

  // False: it is full. So little memory waits, however busy the machine is.
  bool put(void* block) {
    const std::lock_guard lock(mutex_);
    if (count_ == blocks_.size()) return false;
    blocks_[count_++] = block;
    filled_.notify_one();
    return true;
  }

 private:
  [[noreturn]] void serve() {
    unsigned quiet_times = 0;
    for (long trimmed_at = page_faults();;) {
      if (void* const block = take()) {
        std::free(block);
        continue;
      }
      const long faults = page_faults();
      const bool is_due = ++quiet_times % kQuietTimesToTrim == 0 && has_much();
      if (faults - trimmed_at < kTrimFaults && !is_due) continue;
      trimmed_at = faults;
      (void)::malloc_trim(0);
    }
  }
  // Null: none has come for a while.
  void* take() {
    std::unique_lock lock(mutex_);
    if (!filled_.wait_for(lock, kQuietTime, [this] { return count_ > 0; })) return nullptr;
    return blocks_[--count_];
  }

  std::mutex mutex_;
  std::condition_variable filled_;
  std::array<void*, 3> blocks_{};
  std::size_t count_ = 0;
};

constinit thread_local Bin* bin_of_thread = nullptr;

}  // namespace

void* with_huge_pages(void* block, std::size_t bytes) noexcept {
  constexpr std::size_t kHugePage = 2u << 20;
  if (bytes < 8 * kHugePage) return block;
  // Not for the strand: in a virtual machine one of them may take milliseconds.
  if (bin_of_thread != nullptr && !Relay::loan_will_last()) return block;
  if (void* first = block; std::align(kHugePage, kHugePage, first, bytes) != nullptr)
    (void)::madvise(first, bytes / kHugePage * kHugePage, MADV_HUGEPAGE);
  return block;
}

void leave_large_blocks_to_others() {
  static Bin* const bin = new Bin;  // As its thread, it ends with the process.
  bin_of_thread = bin;
}

void free_large_block(void* block) noexcept {
  if (bin_of_thread == nullptr || !bin_of_thread->put(block)) std::free(block);
}

}  // namespace lockstep::host
