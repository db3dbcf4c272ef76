// Checks every failed SQL request of every client against the table of errors, also if the response
// is then lost.
#pragma once

#include <string>
#include <string_view>

#include "api/http/message.h"
#include "sim/world/feature.h"

namespace lockstep::sim {

// Returns what is wrong with the response to a request for `target`, or "".
std::string objection_to_response(std::string_view target, const api::Response& response);
// The same for its header X-Lockstep-Outcome.
std::string objection_to_outcome(std::string_view target, const api::Response& response);

void watch_responses(World& world);

}  // namespace lockstep::sim
