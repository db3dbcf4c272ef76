// The stop drill checks the promises that hold only in a healthy cluster. After the faults it stops
// and restarts each node in turn under load, and then all at once. No accepted queued write may be
// lost, every accepted request must get a response, leadership must move without an election
// timeout, and the next start must have nothing to replay. It also checks the periodic snapshot
// and, where the swarm has them, leaving the cluster and the removal of a dead member.
#pragma once

namespace lockstep::sim {

class World;

// Does nothing without Swarm::stop_drill, or if workers are preempted: then no step has a bound.
// Precondition: the faults have ended, and the workload's tables exist.
void run_stop_drill(World& world);

}  // namespace lockstep::sim
