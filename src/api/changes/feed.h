// GET /db/changes streams this node's change log as JSON lines or server-sent events
// (docs/guide/changes.md). A feed holds no thread and no read transaction while it waits, so a slow
// client delays only itself.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_changes(Context& context, ExchangePtr exchange);

// An EventSource gives up for good at any status but 200. If `request` is one for the feed, this
// turns a 503 into a stream with one error event, after which it reconnects. Other responses stay.
Response in_event_source_form(const Request& request, Response response);

}  // namespace lockstep::api
