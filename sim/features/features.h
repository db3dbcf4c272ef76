// The list of features.
#pragma once

#include <memory>
#include <vector>

#include "sim/world/feature.h"

namespace lockstep::sim {

// Their order is that of their listeners and final checks, so it affects the trace.
std::vector<std::unique_ptr<Feature>> make_features();

}  // namespace lockstep::sim
