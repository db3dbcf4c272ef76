// ProcessTree tells from /proc whether the threads of a command and its descendants are all asleep.
// Threads that it cannot see, such as those in a container that a daemon started, count as asleep.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/time.h"
#include "sim/apptest/serve/thread_timers.h"

namespace lockstep::sim {

class ProcessTree {
 public:
  // Follows this process from now on, and no other.
  void watch(pid_t root);

  // There was a moment during this call at which no thread could run. `now` is the real time.
  bool is_blocked(Duration now);
  // Of all threads, at the last such moment.
  [[nodiscard]] Timers timers() const;
  // The CPU time of the threads that exist now.
  Duration cpu_time();
  // Of the last scan.
  [[nodiscard]] std::size_t thread_count() const { return threads_.size(); }

 private:
  // For each thread's directory, its counters of CPU time and time slices.
  using Threads = std::map<std::string, std::string>;
  struct Blocked {
    std::string counters;  // While they stay the same, the thread is in the same system call.
    Timers timers;
  };
  Threads scan();

  // A process stays here when its parent exits, although it is no descendant any more.
  std::set<pid_t> processes_;
  Threads threads_;
  std::map<std::string, Blocked> blocked_;
  std::string last_running_;  // This thread is the most likely to be running still.
};

}  // namespace lockstep::sim
