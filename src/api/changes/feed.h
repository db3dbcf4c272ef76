// GET /db/changes streams this node's change log as JSON lines or server-sent events
// (docs/guide/changes.md). A feed holds no thread and no read transaction while it waits, so a slow
// client delays only itself.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_changes(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
