// The compaction drill: a leader compacts its log again and again, while transactions commit back
// to back and a follower is cut off. Messages that the leader has deferred then refer to entries
// that are gone. The leader must go on, and the follower must catch up afterwards. The drill then
// checks `trailing_logs` in requests for a snapshot that arrive during another one.
#pragma once

#include "base/rng.h"

namespace lockstep::sim {

class World;
struct Swarm;

void configure_compaction_drill(Rng& rng, Swarm& swarm);
void run_compaction_drill(World& world);

}  // namespace lockstep::sim
