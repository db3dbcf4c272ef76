// A request that a leader executed, as fields of a trace event.
#pragma once

#include <string_view>

#include "sim/machine/trace_event.h"

namespace lockstep::sim {

// For an encoded wire::Command: its idempotency `key`, its integer parameters as `values`, and the
// beginning of its SQL as `text`.
TraceFields command_fields(std::string_view command);

}  // namespace lockstep::sim
