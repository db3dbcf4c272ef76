// RepairPace: a disk that loses whatever it is given must not have its node fetch one image after
// the other, at the cost of the healthy ones. It lasts longer than the lives of a node.
#pragma once

#include <algorithm>
#include <optional>

#include "base/instruments.h"
#include "base/time.h"

namespace lockstep::node {

class RepairPace {
 public:
  // Damage was found: how long to wait before anybody is asked. Not at all the first two times in a
  // row, for one mishap may have hit two files; then a second, and twice as long each time.
  Duration pause_before(TimePoint now) {
    if (!ended_ || now - *ended_ >= kHeldFor()) in_a_row_ = 0;
    ended_.reset();
    if (++in_a_row_ <= 2) return {};
    return std::min<Duration>(seconds(1) * (1 << std::min(in_a_row_ - 3, 10)), kPauseMax());
  }
  // The repair has succeeded.
  void ended(TimePoint now) { ended_ = now; }

 private:
  // A repair after which no damage is found for so long has helped.
  static constexpr Tunable<Duration> kHeldFor{"repair_backoff_reset", seconds(120)};
  static constexpr Tunable<Duration> kPauseMax{"repair_backoff_max", seconds(300)};

  std::optional<TimePoint> ended_;
  int in_a_row_ = 0;
};

}  // namespace lockstep::node
