// The upgrade drill replaces the binaries of a healthy cluster one at a time. The leader must
// refuse to raise the cluster version while a member is outdated or silent. A transaction that is
// open during the raise must then survive a change of leader, also after a failed statement.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

// Adds the drill to a seed with at least three voters, which then begins with an earlier release.
void add_upgrade_drill(Rng rng, Swarm& swarm);
void run_upgrade_drill(World& world);

}  // namespace lockstep::sim
