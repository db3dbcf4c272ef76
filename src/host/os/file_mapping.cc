#include "host/os/file_mapping.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <csetjmp>
#include <csignal>
#include <cstring>
#include <map>
#include <mutex>
#include <utility>

namespace lockstep::host {
namespace {

constexpr std::uint64_t kMappedWindowBytes = std::uint64_t{1} << 30U;
// Page tables take 1/512 of the mapped size, and the kernel cannot reclaim them.
constexpr std::uint64_t kMappedBytesPerMemoryByte = 8;

std::atomic<sigjmp_buf*>& running_copy() {
  constinit thread_local std::atomic<sigjmp_buf*> escape = nullptr;
  return escape;
}

struct sigaction& earlier_bus_action() {
  constinit static struct sigaction action = {};
  return action;
}

// Any other SIGBUS happens again when this returns, and then goes to the earlier handler.
void on_bus_error(int number, siginfo_t* info, void* /*context*/) {
  const bool is_fault = info->si_code > 0;
  if (sigjmp_buf* const escape = running_copy(); escape != nullptr && is_fault)
    siglongjmp(*escape, 1);
  (void)::sigaction(number, &earlier_bus_action(), nullptr);
  if (!is_fault) (void)::raise(number);
}

void catch_bus_errors() {
  struct sigaction action = {};
  action.sa_sigaction = &on_bus_error;
  // The signal stays unblocked, so that a copy needs no system call to save the mask.
  action.sa_flags = SA_SIGINFO | SA_NODEFER;
  (void)::sigemptyset(&action.sa_mask);
  (void)::sigaction(SIGBUS, &action, &earlier_bus_action());
}

bool copy_unless_bus_error(const char* from, std::span<char> into) {
  sigjmp_buf escape;
  if (sigsetjmp(escape, 0) != 0) {
    running_copy() = nullptr;
    return false;
  }
  running_copy().store(&escape, std::memory_order_relaxed);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  std::memcpy(into.data(), from, into.size());
  std::atomic_signal_fence(std::memory_order_seq_cst);
  running_copy().store(nullptr, std::memory_order_relaxed);
  return true;
}

}  // namespace

bool& is_serving_read() {
  constinit thread_local bool is_serving = false;
  return is_serving;
}

std::uint64_t mappable_bytes(std::uint64_t memory_bytes) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur != RLIM_INFINITY) return 0;
  return memory_bytes * kMappedBytesPerMemoryByte;
}

std::shared_ptr<FileMapping> FileMapping::of(int descriptor, std::uint64_t bytes_max) {
  struct stat info{};
  if (bytes_max == 0 || ::fstat(descriptor, &info) != 0) return nullptr;
  static std::mutex mutex;
  static std::map<std::pair<dev_t, ino_t>, std::weak_ptr<FileMapping>> by_inode;
  const std::lock_guard lock(mutex);
  std::erase_if(by_inode, [](const auto& each) { return each.second.expired(); });
  auto& known = by_inode[{info.st_dev, info.st_ino}];
  auto mapping = known.lock();
  if (mapping == nullptr) known = mapping = std::make_shared<FileMapping>(bytes_max);
  return mapping;
}

FileMapping::FileMapping(std::uint64_t bytes_max)
    : windows_((bytes_max + kMappedWindowBytes - 1) / kMappedWindowBytes) {}

FileMapping::~FileMapping() {
  for (void* const window : windows_)
    if (window != nullptr && window != MAP_FAILED) ::munmap(window, kMappedWindowBytes);
}

bool FileMapping::copy(int descriptor, std::uint64_t offset, std::span<char> into) {
  const std::size_t number = offset / kMappedWindowBytes;
  const std::size_t within = offset % kMappedWindowBytes;
  if (number >= windows_.size() || within + into.size() > kMappedWindowBytes) return false;
  const void* window = windows_[number];
  if (window == nullptr) window = map_window(descriptor, number);
  return window != MAP_FAILED &&
         copy_unless_bus_error(static_cast<const char*>(window) + within, into);
}

void* FileMapping::map_window(int descriptor, std::size_t number) {
  static std::once_flag handler;
  std::call_once(handler, catch_bus_errors);
  void* const mapped = ::mmap(nullptr, kMappedWindowBytes, PROT_READ, MAP_SHARED, descriptor,
                              static_cast<off_t>(number * kMappedWindowBytes));
  if (mapped != MAP_FAILED) (void)::madvise(mapped, kMappedWindowBytes, MADV_RANDOM);
  void* of_other_thread = nullptr;
  if (windows_[number].compare_exchange_strong(of_other_thread, mapped)) return mapped;
  if (mapped != MAP_FAILED) ::munmap(mapped, kMappedWindowBytes);
  return of_other_thread;
}

}  // namespace lockstep::host
