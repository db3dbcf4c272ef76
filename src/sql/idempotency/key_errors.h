// The error of a request whose idempotency key belongs to another one.
#pragma once

#include <string_view>

namespace lockstep::sql {

// An encoded answer has no place for CommandResult::key_taken, so nodes recognize it by this text,
// which must never change.
inline constexpr std::string_view kKeyTakenError =
    "the Idempotency-Key was already used for a different request";

}  // namespace lockstep::sql
