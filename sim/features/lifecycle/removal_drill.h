// The removal drill checks "Remove a node" of docs/operations/cluster.md in a healthy cluster. A
// removal that would leave no reachable majority is refused, whether an operator or a stopping node
// asks for it. A node that is removed while it runs stays out until it is restarted, and a stopping
// node does not rejoin. With a reap timeout, a member stays while it replicates, and each leader
// counts a silence from zero.
#pragma once

namespace lockstep::sim {

class World;

// Precondition: there are at least three voters.
void run_removal_drill(World& world);

}  // namespace lockstep::sim
