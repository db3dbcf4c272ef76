// What GET /status and GET /metrics say about the interactive transactions on this node.
#pragma once

#include <string>

#include "api/admin/metrics_text.h"
#include "api/request/context.h"
#include "node/stream/stream_types.h"

namespace lockstep::api {

// Event-loop thread only.
node::StreamsStatus streams_status(const Context& context);

// Without `shows_details`, all SQL and the writer's user and address are left out.
std::string transactions_json(const node::StreamsStatus& status, bool shows_details);
void write_transactions(MetricsText& out, const node::StreamsStatus& status);

}  // namespace lockstep::api
