// Paces the attempts of one operation. Its time limit starts at the first failure.
#pragma once

#include <chrono>
#include <optional>

#include "base/time.h"

namespace lockstep::client {

class Backoff {
 public:
  explicit Backoff(Duration timeout) : timeout_(timeout) {}

  // Sleeps before the next attempt. Returns false if the time is up, or `stop` is readable.
  bool wait(int stop);

 private:
  Duration timeout_;
  Duration pause_{};
  std::optional<std::chrono::steady_clock::time_point> deadline_;
};

}  // namespace lockstep::client
