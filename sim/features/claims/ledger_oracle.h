// The oracle for the data of the claim drill, whatever its faults were. A transaction commits at
// most once, and as its client was told. The stored keys, times and random values are those that
// it saw, no random value is stored twice, and times follow the order of the commits. A transaction
// without an entry has changed nothing, in a state that was the committed one during its COMMIT.
#pragma once

#include <cstdint>

#include "sim/features/claims/ledger.h"

namespace lockstep::sim::claims {

// Preconditions: the cluster has converged, and no two of its clocks have ever differed by more
// than `skew_ms`.
void judge_ledger(World& world, const Ledger& ledger, std::int64_t skew_ms);

}  // namespace lockstep::sim::claims
