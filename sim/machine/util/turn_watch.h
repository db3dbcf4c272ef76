// TurnWatch: how long the turns of simulated processes would last. No time passes in them, and a
// real clock would say something else each time; so they are charged for the memory that they take
// and give back, as all that copies, parses or renders does. The program's operator new and delete
// have to say so (tests/node/charged_memory.cc). Nothing of a run depends on it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/time.h"

namespace lockstep::sim {

class TurnWatch {
 public:
  // A turn lasts as long as one of these with `is_turn`.
  explicit TurnWatch(bool is_turn) : is_turn_(is_turn) { charged_ = {}; }
  ~TurnWatch() {
    if (is_turn_) longest_ = std::max(longest_, charged_);
  }
  TurnWatch(const TurnWatch&) = delete;
  TurnWatch& operator=(const TurnWatch&) = delete;

  // Runs the work of an oracle, which a real node would not do.
  static void unwatched(const auto& work) {
    const Duration before = charged_;
    work();
    charged_ = before;
  }
  // About what a core of 2020 takes for a block, and to fill pages that are new.
  static void taken(std::size_t bytes) { charged_ += kPerBlock + nanoseconds(bytes); }
  static void given_back() { charged_ += kPerBlock; }
  // Since this was last asked.
  static Duration take_longest() { return std::exchange(longest_, {}); }

 private:
  static constexpr Duration kPerBlock = nanoseconds(50);
  static inline Duration charged_{};
  static inline Duration longest_{};
  const bool is_turn_;
};

}  // namespace lockstep::sim
