// What a failed response of rqlite's API says about its request. Pure.
#pragma once

#include <string_view>

#include "base/outcome.h"
#include "client/http.h"

namespace lockstep::client {

// `top_level_error` is for a response with status 200. Without the header X-Lockstep-Outcome, the
// status and the text decide (base/outcome_texts.h).
[[nodiscard]] WriteOutcome outcome_of(const Answer& answer, std::string_view top_level_error = {});

}  // namespace lockstep::client
