// The generated programs. Several clients run random statements on a random schema at the same
// time, through every way to send them, and plain SQLite checks what they saw (unit_oracle.h).
#pragma once

#include <cstddef>

#include "sim/world/feature.h"

namespace lockstep::sim {

// A second call has no effect.
void start_generated_programs(World& world, TimePoint until);
// Sends one schema change to the node, or creates the schema if there is none yet. The programs
// need not have been started.
void send_generated_schema_change(World& world, std::size_t node);
// Does the same with one request that writes, to /db/execute or /db/request.
void send_generated_write(World& world, std::size_t node);

}  // namespace lockstep::sim
