// Requests with which the final checks prepare their work after the faults have ended. A check must
// not end without a verdict just because such a request fails.
#pragma once

#include <optional>

#include "sim/world/world.h"

namespace lockstep::sim {

// Whether the response says that the disk is full, and a full disk can explain that. The request
// was first sent at `since`.
bool is_refused_by_quota(World& world, const api::Response& response, TimePoint since);

// Sends a request that may be repeated to the leader until it succeeds, and reports a violation if
// that takes more than 90 s. Returns nullopt after a violation, or if a request with an idempotency
// key is refused by the quota. Such a key must not have been refused before.
std::optional<api::Response> insist_at_leader(World& world, const api::Request& request);

}  // namespace lockstep::sim
