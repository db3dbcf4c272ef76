// A drill provokes one situation that random faults rarely reach, and demands what the manual
// promises for it. It has seeds of its own, with a healthy cluster in a configuration that it
// chooses, so it need not excuse the odd limits or the damage of a safety seed.
#pragma once

#include <cstdint>

#include "sim/world/feature.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

// These are for DrillRow::configure.

// Varies the tunables that refuse and delay no request.
void vary_sizes(Rng& rng, Swarm& swarm);
// Varies the sizes of messages, entries, caches and the WAL.
void vary_buffers(const Rng& rng, Swarm& swarm);
// In half of the seeds, lets another node lead before the drill begins.
void vary_leader(const Rng& rng, Swarm& swarm);
// Likewise, and gives one seed in five an even number of voters.
void vary_voters(const Rng& rng, Swarm& swarm);

// The configuration of a seed of a sweep: that of draw_seed_swarm(), or that of one drill.
Swarm draw_sweep_swarm(std::uint64_t seed);

// Runs the drills of Swarm::drills.
void run_drills(World& world);

}  // namespace lockstep::sim
