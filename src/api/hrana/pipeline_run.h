// Runs the operations of one HTTP request on its stream, one after another, and responds.
#pragma once

#include <optional>

#include "api/hrana/baton.h"
#include "api/hrana/pipeline.h"
#include "api/request/context.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// Preconditions: the stream is open and has no request, the request's `baton` is used, and the
// pipeline's stored SQL is resolved. Event-loop thread only.
void run_pipeline(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
                  std::optional<Baton> baton, node::StreamRequest request);

}  // namespace lockstep::api::hrana
