// Alarm: wakes the one thread that waits for it. Others can put it off without waking that thread,
// which a condition variable's timeout does not allow (timerfd_create(2)).
#pragma once

#include "base/time.h"

namespace lockstep::host {

class Alarm {
 public:
  // Takes a descriptor; the process ends if there is none.
  Alarm();
  ~Alarm();
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;

  // It rings once, so long from now; not when it was to, nor has it rung. Any thread.
  void set(Duration from_now);
  // Returns once it has rung, be it before the call.
  void wait();

 private:
  const int fd_;
};

}  // namespace lockstep::host
