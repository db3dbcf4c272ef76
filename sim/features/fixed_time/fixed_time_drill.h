// A drill in which three real clients run transactions that read the clock, most of them with the
// option `fixed-time`. The clients stall, so that their transactions are suspended and repeated.
// Meanwhile leaders crash, are cut off and hand over, their clocks jump, and the clients'
// connections fail.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

void configure_fixed_time_drill(Rng& rng, Swarm& swarm);
void run_fixed_time_drill(World& world);

}  // namespace lockstep::sim
