// Turns the bytes of a history file into the UTF-8 text that the parsers read.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::check {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// Accepts UTF-8 and UTF-16 of either byte order, with or without a byte order mark. CRLF and CR
// become LF. Errc::invalid names the cause for compressed, binary or truncated input.
Result<std::string> decode_history_file(std::string_view bytes);

void append_utf8(std::string& out, std::uint32_t code_point);

// The code point of a UTF-16 surrogate pair, or 0 if the two units are not one.
std::uint32_t join_surrogates(std::uint32_t high, std::uint32_t low);

}  // namespace lockstep::check
