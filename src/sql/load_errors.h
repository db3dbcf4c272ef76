// The request-level errors by which the executor refuses a load or a chunk of its upload. The
// database is unchanged after each. Callers branch on CommandResult::code. Peers and the table of
// idempotency keys get only the text, so these texts are part of those formats and must not change.
#pragma once

#include <string>
#include <string_view>

#include "base/outcome_texts.h"
#include "sql/result.h"

namespace lockstep::sql {

inline constexpr std::string_view kPieceMissing = "an earlier chunk of the upload is missing";
inline constexpr std::string_view kUploadLost =
    "the upload was lost because the leader changed or the upload stalled; nothing was loaded. "
    "Send it again";
inline constexpr std::string_view kTooManyUploads =
    "server busy: too many files are being uploaded; nothing was loaded. Try again later";
// Prefixes. The client is shown the first, and only what follows the second.
inline constexpr std::string_view kFileRefused = "cannot load the file: ";
inline constexpr std::string_view kTextRefused = "SQL text refused: ";

// Returns a result that has this request-level error, and the code that belongs to it.
inline CommandResult load_error(std::string_view text) {
  CommandResult result = whole_error(std::string(text));
  if (text == kPieceMissing) result.code = LoadErrc::chunk_missing;
  if (text == kUploadLost) result.code = LoadErrc::upload_lost;
  if (text == kTooManyUploads) result.code = LoadErrc::too_many_uploads;
  if (text.starts_with(kTextRefused)) result.code = LoadErrc::text_refused;
  if (lacks_room_for_key(text)) result.code = LoadErrc::no_room_for_key;
  return result;
}

}  // namespace lockstep::sql
