// The stop drill checks the promises that hold only in a healthy cluster. It stops
// and restarts each node in turn under load, and then all at once. No accepted queued write may be
// lost, every accepted request must get a response, leadership must move without an election
// timeout, and the next start must have nothing to replay. It also checks the periodic snapshot,
// leaving the cluster and, with a reap timeout, the removal of a dead member.
#pragma once

namespace lockstep::sim {

class World;

// Precondition: the faults have ended, and the workload's tables exist.
void run_stop_drill(World& world);

}  // namespace lockstep::sim
