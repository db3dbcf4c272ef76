// Text that comes from users: configuration files, request bodies, and whatever of them reaches a
// log. All functions are pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::api {

inline constexpr std::string_view kUtf8Bom = "\xef\xbb\xbf";

// `text` without a leading UTF-8 byte order mark.
std::string_view without_bom(std::string_view text);

// "line 3, column 7" for a byte offset. Both count from 1, and the column counts characters.
std::string position_in(std::string_view text, std::size_t offset);

// Errc::invalid if `text` is UTF-16, or has a byte that is not valid UTF-8. The error gives the
// position of that byte and never quotes the text, which may hold passwords.
Status check_utf8(std::string_view text);

// `text` made safe for a terminal or a one-line log record. Control characters (C0, DEL and C1),
// line separators and bidirectional overrides become JSON escapes such as \n and \u009b, so the
// value of a JSON string does not change. A byte that is not valid UTF-8 becomes \xNN.
std::string escape_controls(std::string_view text);

}  // namespace lockstep::api
