// The client's side of Hrana's JSON encoding, written from the protocol's specification.
#pragma once

#include <cstdint>

#include "api/handler.h"
#include "base/result.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::hrana {

api::Request encode_call(const Call& call);
// Makes the body invalid after its last operation. `choice` selects the mistake.
void damage_body(api::Request& request, std::uint64_t choice);

// Errc::invalid: the response does not have the form that `call` requires.
Result<Reply> decode_reply(const Call& call, const api::Response& response);

}  // namespace lockstep::sim::hrana
