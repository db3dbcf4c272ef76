// The headers of session reads: X-Lockstep-Read-Level and X-Lockstep-Position
// (docs/reference/hrana.md). Event-loop thread only.
#pragma once

#include <string_view>

#include "api/request/context.h"
#include "base/result.h"

namespace lockstep::api {

inline constexpr std::string_view kReadLevelHeader = "x-lockstep-read-level";
inline constexpr std::string_view kPositionHeader = "x-lockstep-position";

// Sets Exchange::read_session if the request names a read level, and makes its response carry the
// session's position. A second call has no effect. Errc::invalid: the level is unknown.
Status begin_read_session(Exchange& exchange);
// Call this if another node, or another copy of the request, may execute it. This node then gives
// no position unless it goes on to read linearizably or to commit.
void forget_position(Exchange& exchange);

}  // namespace lockstep::api
