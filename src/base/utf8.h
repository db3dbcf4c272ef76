// UTF-8 as Go reads it: a byte that starts no well-formed sequence stands for U+FFFD, alone.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {

// Length (1 to 4) of the well-formed sequence at `at`, or 0. Surrogates and overlong forms are
// ill-formed. Precondition: at < text.size().
std::size_t utf8_length(std::string_view text, std::size_t at);

bool is_valid_utf8(std::string_view text);

// `text` with each ill-formed byte replaced by U+FFFD.
std::string to_valid_utf8(std::string_view text);

// True for C0 and C1 controls, DEL, line separators and the marks that change the text direction.
bool is_control(std::uint32_t code_point);

// The code point of one well-formed UTF-8 sequence.
std::uint32_t code_point_of(std::string_view sequence);

}  // namespace lockstep
