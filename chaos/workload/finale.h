// Finale: the cluster is whole again, and owes progress: every node ready, writes through each of
// them, current reads, equal databases. Then it tells what it holds.
#pragma once

#include "chaos/cluster/cluster.h"
#include "chaos/workload/verdict.h"
#include "chaos/workload/workload.h"
#include "sim/clients/audit.h"

namespace lockstep::chaos {

// Precondition: the workload has stopped, and everything is healed.
Verdict see_progress(const std::vector<Place>& places, Workload& workload);
// The same hash at the same index, at all nodes.
Verdict compare_replicas(const std::vector<Place>& places);
// Reads the tables and the order of writes from one node, completes the record's history by them,
// and compares them with what clients were told.
Verdict audit_tables(const std::vector<Place>& places, sim::Record& record);

}  // namespace lockstep::chaos
