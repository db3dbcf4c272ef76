// The generated programs. Several clients run random statements on a random schema at the same
// time, through every way to send them, and plain SQLite checks what they saw (unit_oracle.h).
#pragma once

#include "sim/world/feature.h"

namespace lockstep::sim {

// A second call has no effect.
void start_generated_programs(World& world, TimePoint until);

}  // namespace lockstep::sim
