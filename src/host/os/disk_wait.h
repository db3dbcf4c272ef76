// Measures how long a thread waits for the disk while it reads a file, with a system call or in a
// page fault. A read that the kernel serves from its cache counts as no wait.
#pragma once

#include <chrono>
#include <optional>

#include "base/time.h"

namespace lockstep::host {

// The sum of this thread's waits. Nothing is measured while it has no value.
std::optional<Duration>& measured_disk_wait();

// Put one around each read of a file.
class DiskWaitScope {
 public:
  DiskWaitScope();
  ~DiskWaitScope();
  DiskWaitScope(const DiskWaitScope&) = delete;
  DiskWaitScope& operator=(const DiskWaitScope&) = delete;

 private:
  std::chrono::steady_clock::time_point began_;
};

}  // namespace lockstep::host
