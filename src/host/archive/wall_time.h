// The clock of the restore commands, which have no event loop.
#pragma once

#include <chrono>

#include "base/time.h"

namespace lockstep::host {

inline WallTime wall_time_ago(Duration duration) {
  const auto then = std::chrono::system_clock::now().time_since_epoch() - duration;
  return {then / milliseconds(1)};
}

}  // namespace lockstep::host
