// Escaping for keys, values and file names, which come from outside and end up on a terminal.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::check {

// `text` with each control character, newline included, as \u001b and each byte that is not UTF-8
// as \xff.
std::string printable(std::string_view text);

// The same for text of several lines: newlines stay.
std::string printable_lines(std::string_view text);

}  // namespace lockstep::check
