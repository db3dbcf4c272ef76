// The read drill checks what the manual promises of reads in a healthy cluster. Its reads follow
// each other within milliseconds, which those of the random clients rarely do.
//
// - Under a load of linearizable reads, every member hears from the leader within 10 ms.
// - Dead followers delay the reads under way by at most 5 ms, and no later ones.
// - A leader that has lost its majority serves no read, whoever else still follows it.
// - `freshness` and `freshness_strict` refuse exactly the reads beyond their bounds, at the level
//   `none`, and at `auto` on a read replica.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

// Adds the drill to a seed, which then mostly has a read replica and a fast network.
void add_read_drill(Rng rng, Swarm& swarm);
// Precondition: there are at least three voters.
void run_read_drill(World& world);

}  // namespace lockstep::sim
