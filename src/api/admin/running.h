// GET /statements lists the writes and slow reads that the leader is running, and
// DELETE /statements/ID cancels one. With `noleader` both concern the node that is asked.
#pragma once

#include <string_view>

#include "api/request/context.h"

namespace lockstep::api {

inline constexpr std::string_view kRunningPath = "/statements";

void serve_running(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
