// A workload for session reads. Its clients append to one list and read it back in quick
// succession, each request on another node. sim/judges/session_reads/ checks what they see.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace lockstep::sim {

class World;
struct Swarm;

[[nodiscard]] bool has_session_clients(std::uint64_t seed, const Swarm& swarm);
// Also starts the client of repeating_client.h. They begin no request after `until`.
void start_session_clients(World& world, TimePoint until);

}  // namespace lockstep::sim
