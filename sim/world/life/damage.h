// Tells the seeds that damage disks from the others.
#pragma once

#include "sim/world/swarm.h"

namespace lockstep::sim {

inline bool damages_disks(const Swarm& swarm) {
  return swarm.draws(Fault::bit_rot) || swarm.draws(Fault::lost_disk) ||
         swarm.draws(Fault::lost_founder) || swarm.draws(Fault::roll_back);
}

}  // namespace lockstep::sim
