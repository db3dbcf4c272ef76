// Judge: the last word on a run. Linearizable and strong reads together with all writes must be
// linearizable; transactions strictly serializable; every level must keep its own promise against
// the committed log; the tables must hold exactly what the committed entries make of them.
#pragma once

#include <array>
#include <cstdint>

#include "sim/clients/audit.h"
#include "sim/world/world.h"

namespace lockstep::sim {

struct Staleness {
  std::array<std::uint64_t, 4> reads{};  // by level
  std::array<std::uint64_t, 4> stale{};
};

// Reports to world.violations(). Fills `record.history.log`. `staleness` may be null.
void judge_histories(World& world, Record& record, Staleness* staleness);
void judge_tables(World& world, const Record& record, const Tables& tables);

}  // namespace lockstep::sim
