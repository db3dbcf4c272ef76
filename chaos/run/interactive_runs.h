// Decides which runs include interactive transactions, and in which mode.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "chaos/run/swarm.h"

namespace lockstep::chaos {

// The -transaction-idle-timeout for the nodes of this run, or nullopt if the run has no interactive
// transactions. With the default of 5 s, vanishing clients would block writes for most of a run, so
// only runs that start their own nodes have them.
std::optional<Duration> idle_limit_for(const SwarmOptions& options, std::uint64_t seed);

// Every other run with interactive transactions turns the setting concurrent_transactions on.
bool uses_concurrent_transactions(const SwarmOptions& options, std::uint64_t seed);

}  // namespace lockstep::chaos
