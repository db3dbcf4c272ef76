// Availability seeds. Their environment is healthy: no message is lost, duplicated or late, links
// have no bandwidth limit, clocks run true, and no message, sync or worker takes more than a
// millisecond or two. Faults are confined to what Swarm::disturbed names, so the other clients and
// nodes must keep the limits of the manual (sim/features/service/).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/world/swarm.h"

namespace lockstep::sim {

// The ordinary clients may all be idle this long before the end, and the run is then healed.
inline constexpr Duration kEarlyEnd = seconds(3);
// The balancer of a rolling restart drops a node after this many failed checks in a row, and has
// noticed a change after kBalancerDelay.
inline constexpr int kBalancerFailures = 2;
inline constexpr Duration kBalancerInterval = milliseconds(150);
inline constexpr Duration kBalancerDelay = kBalancerFailures * kBalancerInterval + milliseconds(50);

// The configuration of a safety seed, from draw_swarm(), or of a service seed.
Swarm draw_seed_swarm(std::uint64_t seed);

// The machine that gets the faults of Disturbed::follower. The first one leads in such a seed.
inline std::size_t disturbed_follower(const Swarm& swarm) {
  return swarm.machines() - 1;
}

inline bool changes_leader(const Swarm& swarm) {
  return swarm.disturbed == Disturbed::leader || swarm.disturbed == Disturbed::rolling_restart;
}

// A line for describe() that starts with a newline, or "" for an ordinary seed.
std::string describe_availability(const Swarm& swarm);

}  // namespace lockstep::sim
