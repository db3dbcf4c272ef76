// Finale: the liveness half of a run. Faults have ended; now the cluster owes progress: one leader,
// all machines at the same index within a bound, writes that succeed at every node, exact reads,
// equal tables everywhere, and an answer to every request.
#pragma once

#include <optional>

#include "sim/clients/final/judge.h"
#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Waits until the cluster has converged; a violation if it does not within the bound.
bool converge(World& world, Duration bound);
// Creates the tables through whichever node answers. False: not within the bound.
// `timeout` is that of one attempt.
bool set_up(World& world, Duration bound, Duration timeout = seconds(1));
// Requires a response to every request that a running node has accepted.
void check_all_answered(World& world);
// After World::heal(), and once the clients are idle: sees all of it through; reports to
// world.violations().
void run_finale(World& world, Record& record, bool is_set_up);
// What the tables hold at one node, at level none. Nothing: it did not answer.
std::optional<Tables> read_tables(World& world, std::size_t machine);

}  // namespace lockstep::sim
