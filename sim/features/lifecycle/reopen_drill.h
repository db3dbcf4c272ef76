// The reopen drill makes a node of a healthy cluster reopen its database in situations that random
// faults rarely bring about: during and after a forced recovery, after a torn append, with a full
// disk, and with damage in log entries that were never committed. It also lets the log overtake a
// snapshot transfer. The node must catch up without an operator.
#pragma once

namespace lockstep::sim {

class World;

// It may leave corruption behind. Precondition: there are at least three voters.
void run_reopen_drill(World& world);

}  // namespace lockstep::sim
