// ApplyTimes remembers when this node applied each entry, since entries carry no time. An answer is
// never earlier than the truth, so a restore to a time includes no later transaction.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::node {

class ApplyTimes {
 public:
  // The entries up to `index` were applied by `now`.
  void note(LogIndex index, WallTime now) {
    if (!marks_.empty() && marks_.back().time == now) marks_.pop_back();
    marks_.push_back({index, now});
    if (marks_.size() < kMarksMax) return;
    // Halves the resolution of the older half.
    std::size_t kept = 0;
    for (std::size_t i = 0; i < marks_.size(); ++i)
      if (i % 2 == 1 || i >= kMarksMax / 2) marks_[kept++] = marks_[i];
    marks_.resize(kept);
  }

  void forget_through(LogIndex index) {
    while (!marks_.empty() && marks_.front().index <= index) marks_.pop_front();
  }

  // Returns `now` if no entry from `index` on was noted.
  [[nodiscard]] WallTime of(LogIndex index, WallTime now) const {
    const auto mark = std::ranges::lower_bound(marks_, index, {}, &Mark::index);
    return mark == marks_.end() ? now : mark->time;
  }

 private:
  static constexpr std::size_t kMarksMax = 1U << 16U;
  struct Mark {
    LogIndex index;
    WallTime time;
  };
  std::deque<Mark> marks_;
};

}  // namespace lockstep::node
