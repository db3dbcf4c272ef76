// Keeps the program's signal handlers out of the library's work, and off the library's threads.
#pragma once

#include <pthread.h>

#include <csignal>
#include <future>
#include <thread>
#include <utility>

namespace lockstep::library {

// Blocks the calling thread's signals, except those of faults, and returns the earlier mask.
inline sigset_t block_signals() {
  sigset_t blocked;
  ::sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGSYS, SIGTRAP})
    ::sigdelset(&blocked, fault);
  sigset_t before;
  ::pthread_sigmask(SIG_BLOCK, &blocked, &before);
  return before;
}

// A signal that arrives during the life of this object is delivered at its end.
class BlockedSignals {
 public:
  BlockedSignals() : before_(block_signals()) {}
  ~BlockedSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_;
};

// Runs a job on a new thread. Throws std::system_error if none can be started. Dropping the future
// does not wait.
template <class Job>
auto in_background(Job job) {
  const BlockedSignals blocked;
  std::packaged_task<decltype(job())()> task(std::move(job));
  auto result = task.get_future();
  std::thread(std::move(task)).detach();
  return result;
}

}  // namespace lockstep::library
