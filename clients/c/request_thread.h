// The thread on which one connection runs the requests that may call a handler. Starting a thread
// costs more than a request, so it waits kThreadIdleTime for the next one. It then ends, and an
// idle program has no thread that keeps it from exiting, or from calls that need a single thread.
#pragma once

#include <sys/types.h>

#include <future>
#include <memory>

#include "base/duration.h"
#include "session.h"

namespace lockstep::library {

inline constexpr Duration kThreadIdleTime = milliseconds(250);

class RequestThread {
 public:
  using Job = std::packaged_task<Session::Finished()>;

  RequestThread() = default;
  // The thread ends after its current job. This does not wait for that.
  ~RequestThread();
  RequestThread(const RequestThread&) = delete;
  RequestThread& operator=(const RequestThread&) = delete;

  // The previous job of this process must have its result. The caller must have blocked signals,
  // and a new thread inherits that mask. Throws std::system_error if no thread can be started.
  // Dropping the future does not wait.
  std::future<Session::Finished> start(Job job);

 private:
  struct Shared;
  static void serve(Shared& shared);

  std::shared_ptr<Shared> shared_;
  pid_t process_ = 0;  // A forked child has no thread, and must not touch the mutex of `shared_`.
};

}  // namespace lockstep::library
