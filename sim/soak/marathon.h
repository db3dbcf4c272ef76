// A marathon: one seed's cluster lives for days. Each hour begins with a storm of the faults that
// the seed drew, in which clients count under keys (sim/soak/keyed_counter.h); then the cluster
// owes their answers and the right count on every node, and runs on, idle, for the rest of the
// hour. It reaches what half a minute cannot: keys that grow old and are forgotten, the daily
// scrub, whatever a node does after minutes of patience, and faults on top of what dozens before
// have left.
#pragma once

#include <cstdint>

#include "sim/run/run.h"

namespace lockstep::sim {

// As run_seed(); of the options only `text` counts.
SeedReport run_marathon(std::uint64_t seed, unsigned hours, const RunOptions& options);

}  // namespace lockstep::sim
