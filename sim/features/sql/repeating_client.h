// A client behind a proxy that sends each request twice with one idempotency key, and drops the
// first response. It checks that the second response is one that a single execution would have had.
#pragma once

#include "base/time.h"

namespace lockstep::sim {

class World;

// It begins no request after `until`. Precondition: no key expires during the run.
void start_repeating_client(World& world, TimePoint until);

}  // namespace lockstep::sim
