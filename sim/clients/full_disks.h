// Tells the clients whether the error "database or disk is full" has a cause.
#pragma once

#include <cstddef>

#include "sim/world/world.h"

namespace lockstep::sim {

// Whether a fault has filled any disk so far. The error can outlast the fault without a bound: a
// leader goes by the free space that each voter reported last, and a key stores its response.
[[nodiscard]] inline bool has_filled_a_disk(const World& world) {
  for (std::size_t i = 0; i < world.size(); ++i)
    if (world.machine(i).disk().times_filled() > 0) return true;
  return false;
}

}  // namespace lockstep::sim
