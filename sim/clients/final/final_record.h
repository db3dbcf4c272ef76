// The record of a run as it is exported. A run stops at its first violation, when requests are
// still in flight and the committed log has not been copied into the history. A checker that got
// such a record would report lost writes and reads of values that were never written.
#pragma once

#include <memory>
#include <span>

#include "sim/clients/client.h"
#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A copy of `record` with each request in flight as an indeterminate operation, and with the log
// committed so far. The log stays empty if a committed entry is unknown. Does not affect the run.
Record final_record(World& world, Record record, std::span<const std::unique_ptr<Client>> clients);

}  // namespace lockstep::sim
