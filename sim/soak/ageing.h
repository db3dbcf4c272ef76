// The ageing mode: one seed's cluster lives for weeks with lockstepd's default limits. Bursts of
// writes, some with a fault, alternate with idle time, which is skipped (idle_skipper.h). Between
// the bursts, oracles check retention, expiry, schedules and growth.
#pragma once

#include <cstdint>

#include "sim/run/run.h"

namespace lockstep::sim {

// As run_seed(), but it ignores `scale`, `record` and `recorder`. SeedReport::swarm also has the
// largest sizes that the run reached.
SeedReport run_ageing(std::uint64_t seed, unsigned days, const RunOptions& options);

}  // namespace lockstep::sim
