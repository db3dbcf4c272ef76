// The routes of Hrana over HTTP, libSQL's protocol for interactive transactions
// (docs/guide/transactions.md). A node serves a new stream, or one that its baton holds, itself if
// it can own streams, and otherwise passes the request to the leader. A stream in a transaction, or
// with TEMP objects or stored SQL, stays on its owner. Event-loop thread only.
#pragma once

#include "api/request/context.h"

namespace lockstep::api::hrana {

// GET /v1, /v2 and /v3.
void serve_version(Context& context, ExchangePtr exchange);
// Each route that has an Endpoint (api/hrana/pipeline.h).
void serve_pipeline(Context& context, ExchangePtr exchange);

// Responds to a forwarded request whose reply did not arrive. The outcome is unknown only if the
// request could have committed something.
void answer_lost_reply(Context& context, ExchangePtr exchange, const Error& error);

// Wraps a responder so that every error reaches it in the protocol's form.
Responder with_protocol_errors(Responder responder);

}  // namespace lockstep::api::hrana
