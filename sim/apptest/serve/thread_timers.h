// Finds out from /proc when a blocked thread will wake by itself. Timers that are not the timeout
// of a system call, such as a timerfd or a signal, are invisible.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"

namespace lockstep::sim {

// The earliest deadline of each kind, in the time of real_now(). A relative timeout counts from the
// moment at which it was read, so its deadline may be too late.
struct Timers {
  std::optional<Duration> sleep = {};   // A thread waits for nothing but the time.
  std::optional<Duration> wait = {};    // An event loop's next timer, or a timed wait for a lock.
  std::optional<Duration> socket = {};  // The timeout of a wait for one socket.

  void merge(const Timers& other);
};

// `thread` is a directory such as /proc/12/task/13. If the kernel does not show the thread's system
// call, only a sleep is recognized, and it is taken to end at `now`.
Timers timers_of(const std::string& thread, Duration now);

// The first 4 KiB. Empty if the thread has ended, or the kernel has no such file.
std::string read_proc_file(const std::string& path);

}  // namespace lockstep::sim
