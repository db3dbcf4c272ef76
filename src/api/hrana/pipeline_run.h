// Runs the operations of one HTTP request on its stream, one after another, and responds.
#pragma once

#include <optional>
#include <string>

#include "api/hrana/baton.h"
#include "api/hrana/pipeline.h"
#include "api/request/client_options.h"
#include "api/request/context.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// Preconditions: the stream is open and has no request, the request's `baton` is used, and the
// pipeline's stored SQL is resolved. Event-loop thread only.
void run_pipeline(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
                  std::optional<Baton> baton, node::StreamRequest request);

// `stored` is a response without its head, or the outcomes of a chain (commit_analysis.h)
// (sql/idempotency/stored_outcomes.h). The request's stream is gone, so the response has no baton.
[[nodiscard]] Response repeated_response(const Pipeline& pipeline, const ClientOptions& options,
                                         const std::string& stored);

}  // namespace lockstep::api::hrana
