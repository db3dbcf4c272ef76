// GET /top lists the statements that have cost the leader the most, and DELETE /top resets its
// statistics. With `noleader` both concern the node that is asked.
#pragma once

#include <string_view>

#include "api/request/context.h"

namespace lockstep::api {

inline constexpr std::string_view kTopPath = "/top";

void serve_top(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
