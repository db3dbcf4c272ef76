// Runs a job on a thread of the library, which takes none of the program's signals.
#pragma once

#include <pthread.h>

#include <csignal>
#include <future>
#include <thread>
#include <utility>

namespace lockstep::library {

// Throws std::system_error if no thread can be started. Dropping the future does not wait.
template <class Job>
auto in_background(Job job) {
  struct BlockedSignals {
    BlockedSignals() {
      sigset_t all;
      ::sigfillset(&all);
      ::pthread_sigmask(SIG_SETMASK, &all, &before);
    }
    ~BlockedSignals() { ::pthread_sigmask(SIG_SETMASK, &before, nullptr); }
    sigset_t before;
  };
  std::packaged_task<decltype(job())()> task(std::move(job));
  auto result = task.get_future();
  const BlockedSignals blocked;
  std::thread(std::move(task)).detach();
  return result;
}

}  // namespace lockstep::library
