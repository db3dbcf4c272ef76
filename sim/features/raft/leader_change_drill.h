// The leader change drill gives the cluster another leader, by a transfer or a crash. It precedes
// other drills, whose leader would otherwise be the founder, in its first term.
#pragma once

namespace lockstep::sim {

class World;

// Precondition: there are at least three voters.
void run_leader_change_drill(World& world);

}  // namespace lockstep::sim
