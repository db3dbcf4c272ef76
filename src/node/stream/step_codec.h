// Steps and their replies as bytes, for the body of a wire::Forward and of its reply or receipt.
// The members follow in the order of their structs, except Step::kind. One flag after the commands
// marks Kind::describe, and the other kinds follow from which of the commands, the key and the
// response are present. The format belongs to cluster version 2. From version 3 on, a step with
// Step::ends_request has that as an optional number at its end. A reply ends with the origins of a
// description's columns if it has any, which needs StepOptions::origins. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/stream/step.h"

namespace lockstep::node {

std::string encode_step(const Step& step);
std::string encode_step_reply(const StepReply& reply);
// Errc::corrupt unless the bytes are exactly one well-formed value.
Result<Step> decode_step(std::string_view bytes);
Result<StepReply> decode_step_reply(std::string_view bytes);

}  // namespace lockstep::node
