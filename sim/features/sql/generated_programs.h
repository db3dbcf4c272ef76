// The generated programs. Several clients run random statements on a random schema at the same
// time, through every way to send them, and plain SQLite checks what they saw (unit_oracle.h).
#pragma once

#include <memory>
#include <string_view>

#include "sim/world/feature.h"

namespace lockstep::sim {

inline constexpr std::string_view kGeneratedPrograms = "generated_programs";

std::unique_ptr<Feature> make_generated_programs();

}  // namespace lockstep::sim
