// Deadlines in real time, and their conversion to the timeouts of src/client.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/time.h"
#include "client/socket.h"

namespace lockstep::chaos {

using Deadline = std::chrono::steady_clock::time_point;

// The time that is left, but at least 1 ms, because a timeout of zero means no limit.
inline client::Patience timeout_at(Deadline deadline) {
  const Duration left = deadline - std::chrono::steady_clock::now();
  return {.silence = std::max<Duration>(left, milliseconds(1))};
}

}  // namespace lockstep::chaos
