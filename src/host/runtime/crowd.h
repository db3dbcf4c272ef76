// The crowd: threads that compute between two pieces of their answers. There may be hundreds
// (node/read/read_pool.h), and however low their priority, together they would outweigh everybody
// else. So each rests for so long that they are as a few. Those that have computed for long without
// a piece to show are a crowd of their own, which takes nothing from the others.
//
// Each function is of the calling thread.
#pragma once

#include <chrono>

#include "base/time.h"

namespace lockstep::host {

void join_crowd();
// Legal: it is in none.
void leave_crowd();
// Likewise. As often as it likes, with no lock held. May sleep, for 50 ms at most.
void rest_in_crowd(std::chrono::steady_clock::time_point now);

// One of `crowd` computes for `slice` and then rests, so that `few` compute at a time.
struct Pace {
  Duration slice;
  Duration rest;
};
Pace pace_in(unsigned crowd, unsigned few);

}  // namespace lockstep::host
