// The header that tells a client why its stream or transaction has ended, so that the client need
// not read the message (docs/reference/hrana.md). Pure; any thread.
#pragma once

#include <string_view>

#include "api/hrana/failure.h"

namespace lockstep::api::hrana {

inline constexpr char kReasonHeader[] = "X-Lockstep-Reason";

// Returns the header's value, which is a literal. It is empty if the code reports no such end.
[[nodiscard]] std::string_view reason_of(const Failure& failure);

}  // namespace lockstep::api::hrana
