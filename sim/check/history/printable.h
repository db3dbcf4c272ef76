// Escaping for keys, values and file names, which come from outside and end up on a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::check {

// True for C0 and C1 controls, DEL, line separators and the marks that change the text direction.
bool is_control(std::uint32_t code_point);

// The code point of one well-formed UTF-8 sequence.
std::uint32_t code_point_of(std::string_view sequence);

// `text` with each control character, newline included, as \u001b and each byte that is not UTF-8
// as \xff.
std::string printable(std::string_view text);

// The same for text of several lines: newlines stay.
std::string printable_lines(std::string_view text);

}  // namespace lockstep::check
