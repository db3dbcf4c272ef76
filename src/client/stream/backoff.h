// Paces the attempts of one operation. Its time limit starts at the first failure.
#pragma once

#include <optional>

#include "base/time.h"
#include "client/platform.h"

namespace lockstep::client {

class Backoff {
 public:
  explicit Backoff(Duration timeout, Platform& platform = system_platform())
      : platform_(&platform), timeout_(timeout) {}

  // Sleeps before the next attempt. Returns false if the time is up, or `stop` is readable.
  bool wait(int stop);
  // Is called after a failure, for an attempt that needs no pause.
  bool has_time();

 private:
  Platform* platform_;
  Duration timeout_;
  Duration pause_{};
  std::optional<TimePoint> deadline_;
};

}  // namespace lockstep::client
