// Collects the body of GET /status from the node, the handler and the host.
#pragma once

#include <string>

#include "api/request/context.h"

namespace lockstep::api {

// With `shows_details` the page includes users' names, addresses and SQL.
std::string status_page(Context& context, bool shows_details);

}  // namespace lockstep::api
