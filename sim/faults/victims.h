// Chooses the targets of a seed's disk damage and membership changes, so that a majority of the
// voters always keeps its data.
#pragma once

#include <cstddef>
#include <optional>

#include "sim/faults/fault_injector.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Returns the machine that gets the damage meant for `machine`, or nullopt if none may get it now.
std::optional<std::size_t> victim_of_damage(const World& world, FaultInjector& injector,
                                            std::size_t machine);
// The same for a removal or demotion. In a seed that damages disks, that counts as damage.
std::optional<std::size_t> victim_of_change(const World& world, FaultInjector& injector,
                                            std::size_t machine);

}  // namespace lockstep::sim
