// Availability seeds. Their environment is healthy: no message is lost, duplicated or late, links
// have no bandwidth limit, clocks run true, and no message, sync or worker takes more than a
// millisecond or two. Faults are confined to what Swarm::disturbed names, so the other clients and
// nodes must keep the limits of the manual (sim/clients/availability/).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/world/swarm.h"

namespace lockstep::sim {

// The configuration of a seed of a sweep: that of draw_swarm(), or of an availability seed.
Swarm draw_seed_swarm(std::uint64_t seed);

// The machine that gets the faults of Disturbed::follower. The first one leads in such a seed.
inline std::size_t disturbed_follower(const Swarm& swarm) {
  return swarm.machines() - 1;
}

// A line for describe() that starts with a newline, or "" for an ordinary seed.
std::string describe_availability(const Swarm& swarm);

}  // namespace lockstep::sim
