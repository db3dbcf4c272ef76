#include "host/os/disk_wait.h"

#include <sys/resource.h>

#include <utility>

namespace lockstep::host {
namespace {

// Copying 128 KiB from the kernel's cache takes less than this.
constexpr Duration kCachedReadMax = microseconds(50);

// Whether the scheduler has preempted this thread since the last call.
bool was_preempted() {
  constinit thread_local long preemptions = 0;
  rusage usage{};
  (void)::getrusage(RUSAGE_THREAD, &usage);
  return std::exchange(preemptions, usage.ru_nivcsw) != usage.ru_nivcsw;
}

}  // namespace

std::optional<Duration>& measured_disk_wait() {
  constinit thread_local std::optional<Duration> sum;
  return sum;
}

DiskWaitScope::DiskWaitScope() {
  if (measured_disk_wait()) began_ = std::chrono::steady_clock::now();
}

// On a busy machine a cached read can be slow because it was preempted. Asking only after a slow
// read keeps the system call away from the others, at the price of missing some real waits.
DiskWaitScope::~DiskWaitScope() {
  std::optional<Duration>& sum = measured_disk_wait();
  if (!sum) return;
  const Duration took = std::chrono::steady_clock::now() - began_;
  if (took > kCachedReadMax && !was_preempted()) *sum += took;
}

}  // namespace lockstep::host
