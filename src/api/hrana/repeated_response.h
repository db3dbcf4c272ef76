// The response to a request that was carried out before, as its idempotency key or the node's
// memory of an empty commit shows. Event-loop thread only.
#pragma once

#include <optional>

#include "api/hrana/baton.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/sessions.h"
#include "api/request/context.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// `pipeline` may be an outline (commit_analysis.h), and `baton` is the one that the request came
// with. The request's stream is gone. So the response has no baton, unless the client asks for one
// and a portable baton can hold all that the first attempt has left in its stream.
[[nodiscard]] Response repeated_response(Sessions& sessions, const Exchange& exchange,
                                         const Pipeline& pipeline,
                                         const std::optional<Baton>& baton,
                                         const node::StoredResponse& stored);

}  // namespace lockstep::api::hrana
