// The drain drill stops a node of a healthy cluster while work is in progress: an open transaction,
// a slow request, or queued writes, also on a node that installs a snapshot or stops last. It
// checks what the clients see against the limits of "Stop a node" in docs/operations/cluster.md.
// The work must be finished if it fits within those limits, and must not delay the exit for longer.
#pragma once

namespace lockstep::sim {

class World;

// Precondition: the limits are those of production, and no node is reaped.
void run_drain_drill(World& world);

}  // namespace lockstep::sim
