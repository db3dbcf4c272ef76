// Writes JSON strings. One writer serves all programs, with two sets of escaped characters.
#pragma once

#include <string>
#include <string_view>

namespace lockstep {

// Appends `text` in quotes, byte for byte as Go's encoding/json does, for rqlite's clients: HTML
// characters, U+2028 and U+2029 are escaped, and each byte of invalid UTF-8 becomes U+FFFD.
void append_json_string(std::string& out, std::string_view text);
// Does the same without the quotes, for a part of a string that is cut between characters.
void append_json_text(std::string& out, std::string_view text);

// Returns `text` in quotes, for requests, files and terminals. Every character for which
// is_control() holds is escaped. Invalid UTF-8 is kept, so that the receiver can refuse it.
std::string json_string(std::string_view text);

}  // namespace lockstep
