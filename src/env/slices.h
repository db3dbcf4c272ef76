// Thousands may wait for one thing. When it comes they are told a few at a time, in turns between
// which heartbeats and other clients find room.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "env/turns.h"

namespace lockstep::env {

// Calls `tell` with each of `waiters` from `first` on, in order: with the first few inside this
// call, with the others in later turns, so it must know whether its owner is still there. In a
// turn.
template <class Waiter, class Tell>
void in_slices(Turns& turns, std::vector<Waiter> waiters, Tell tell, std::size_t first = 0) {
  constexpr std::size_t kSlice = 32;
  const std::size_t end = std::min(first + kSlice, waiters.size());
  for (std::size_t i = first; i < end; ++i) tell(Waiter(std::move(waiters[i])));
  if (end == waiters.size()) return;
  turns.post([&turns, waiters = std::move(waiters), tell = std::move(tell), end]() mutable {
    in_slices(turns, std::move(waiters), std::move(tell), end);
  });
}

}  // namespace lockstep::env
