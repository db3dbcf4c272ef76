// The headers that tell what became of a request that has failed as a whole, so that no client and
// no other node has to read the message (docs/reference/http-api.md). Pure; any thread.
#pragma once

#include <string_view>

#include "api/http/message.h"
#include "base/outcome.h"

namespace lockstep::api {

inline constexpr char kOutcomeHeader[] = "X-Lockstep-Outcome";
inline constexpr char kReasonHeader[] = "X-Lockstep-Reason";

// Precondition: the response has neither header yet.
[[nodiscard]] Response with_outcome(Response response, WriteOutcome outcome);

// Status 503 for a request that has certainly had no effect.
[[nodiscard]] Response refusal_response(std::string_view text, Reason reason = Reason::none);

// For a response whose status is not 200. It may come from a node of an earlier release.
[[nodiscard]] WriteOutcome outcome_in(unsigned status, const Headers& headers,
                                      std::string_view body);

// Completes a response of rqlite's API before it goes to the client. An error without the header
// gets what its status or its text shows.
void complete_outcome(Response& response);

// Lets a page of another origin read the headers, if the response has them.
void expose_outcome(Response& response);

}  // namespace lockstep::api
