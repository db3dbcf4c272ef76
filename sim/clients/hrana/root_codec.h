// The client's side of POST /, which is libSQL's API from before Hrana. It carries a call that
// opens a stream, runs one statement or a chain of them, and closes the stream.
#pragma once

#include "api/http/message.h"
#include "base/result.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::hrana {

[[nodiscard]] bool fits_root(const Call& call);
// Precondition of both: fits_root(call). The second fails as decode_reply() does.
api::Request encode_root_call(const Call& call);
Result<Reply> decode_root_reply(const Call& call, const api::Response& response);

}  // namespace lockstep::sim::hrana
