// The request-level errors (CommandResult::error) by which the executor refuses a load or a chunk
// of its upload. The database is unchanged after each. The API picks the HTTP status by them.
#pragma once

#include <string_view>

namespace lockstep::sql {

// The chunk came before its predecessor, or its upload is gone.
inline constexpr std::string_view kPieceMissing = "an earlier chunk of the upload is missing";
inline constexpr std::string_view kUploadLost =
    "the upload was lost because the leader changed or the upload stalled; nothing was loaded. "
    "Send it again";
inline constexpr std::string_view kTooManyUploads =
    "server busy: too many files are being uploaded; nothing was loaded. Try again later";
// Prefixes. The client is shown the first, and only what follows the second.
inline constexpr std::string_view kFileRefused = "cannot load the file: ";
inline constexpr std::string_view kTextRefused = "SQL text refused: ";

}  // namespace lockstep::sql
