// The only place that draws conclusions about a write from the text of an error. It serves where
// the text is all there is: responses of rqlite and of releases up to 0.6.0, and the errors that
// are stored with idempotency keys and in the log. docs/reference/http-api.md has the same table.
// Pure.
#pragma once

#include <optional>
#include <string_view>

#include "base/outcome.h"

namespace lockstep {

// Returns nullopt for a text that the table lacks.
[[nodiscard]] std::optional<WriteOutcome> outcome_of_text(std::string_view text);

// For a failed response of rqlite's API that lacks X-Lockstep-Outcome. `text` is its body, or its
// top-level error if the status is 200. A text that the table lacks means Effect::unknown.
[[nodiscard]] WriteOutcome outcome_of_unmarked(unsigned status, std::string_view text);

// Why a stream or its transaction has ended, if its node has not said so by a value.
[[nodiscard]] Reason reason_of_stream_text(std::string_view text);

// A write that has run, found no memory or disk space, and was undone has this suffix.
inline constexpr std::string_view kFailedInExecution = " (rolled back)";
[[nodiscard]] bool says_failed_in_execution(std::string_view text);

// The write was refused because the database has no space for its idempotency key.
[[nodiscard]] bool lacks_room_for_key(std::string_view text);

}  // namespace lockstep
