// Tells the oracles whether the error "database or disk is full" has a cause.
//
// The error outlasts a full disk. A node measures its free space periodically, the leader takes the
// quota from the voters' last reports, and a transaction keeps the quota with which it took the
// writer. A response that is stored under an idempotency key lasts as long as the key.
#pragma once

#include <optional>

#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// The last moment, up to now, at which a node may have acted on the free space of a disk that the
// simulator had filled. Returns nullopt if it has filled none.
[[nodiscard]] std::optional<TimePoint> last_effect_of_full_disk(World& world);

// `since` is when the request's transaction began, or when its key was first sent.
[[nodiscard]] inline bool may_have_met_full_disk(World& world, TimePoint since) {
  return last_effect_of_full_disk(world) >= since;
}

}  // namespace lockstep::sim
