// Requests with which the final checks prepare their work after the faults have ended. A check must
// not end without a verdict just because such a request fails.
#pragma once

#include <optional>

#include "sim/world/world.h"

namespace lockstep::sim {

// Whether the response says that the disk is full, and a fault has filled one in this run. The
// leader's quota follows the disks with a delay.
bool is_refused_by_quota(const World& world, const api::Response& response);

// Sends a request that may be repeated to the leader until it succeeds, and reports a violation if
// that takes more than 90 s. Returns nullopt after a violation, or if a request with an idempotency
// key is refused by the quota.
std::optional<api::Response> insist_at_leader(World& world, const api::Request& request);

}  // namespace lockstep::sim
