// The drill of claims and empty commits (docs/reference/claims.md). In each round the real client
// runs transactions on a healthy cluster, and a scene (scene.h) aims faults at one of them.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

void configure_claim_drill(Rng& rng, Swarm& swarm);
void run_claim_drill(World& world);

}  // namespace lockstep::sim
