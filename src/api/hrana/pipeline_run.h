// Runs the operations of one HTTP request on its stream, one after another, and responds.
#pragma once

#include <cstddef>

#include "api/hrana/pipeline.h"
#include "api/request/context.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// A statement whose result would make the response longer than this fails.
inline constexpr std::size_t kResponseBytesMax = 64U << 20U;

// Preconditions: the stream is open and has no request, its baton is used, and the pipeline's
// stored SQL is resolved. Event-loop thread only.
void run_pipeline(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
                  node::StreamRequest request);

// The response that was stored with a key. Its stream is gone, so it has no baton.
Response repeated_response(Endpoint endpoint, const std::string& results);

}  // namespace lockstep::api::hrana
