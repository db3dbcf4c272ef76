// Checks the headers that the client options `identity` and `index` promise for a Hrana response,
// against the node that has the connection.
#pragma once

#include <cstddef>

#include "sim/clients/hrana/options.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {

// Call this when the request is sent to `machine`, and give the result to ClientLink::send().
ClientLink::Witness option_header_check(World& world, std::size_t machine,
                                        const hrana::Options& options);

}  // namespace lockstep::sim::generated
