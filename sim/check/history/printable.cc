#include "sim/check/history/printable.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/utf8.h"

namespace lockstep::check {

namespace {

std::string escape_controls(std::string_view text, bool keep_newlines) {
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    const std::string_view sequence = text.substr(at, utf8_length(text, at));
    if (sequence.empty()) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(text[at]));
    } else if (is_control(code_point_of(sequence)) && !(keep_newlines && sequence == "\n")) {
      out += fmt::format("\\u{:04x}", code_point_of(sequence));
    } else {
      out += sequence;
    }
    at += std::max<std::size_t>(sequence.size(), 1);
  }
  return out;
}

}  // namespace

bool is_control(std::uint32_t code_point) {
  const auto within = [code_point](std::uint32_t first, std::uint32_t last) {
    return code_point >= first && code_point <= last;
  };
  return code_point < 0x20 || within(0x7f, 0x9f) || code_point == 0x61c || within(0x200e, 0x200f) ||
         within(0x2028, 0x202e) || within(0x2066, 0x2069);
}

std::uint32_t code_point_of(std::string_view sequence) {
  std::uint32_t code_point = static_cast<unsigned char>(sequence[0]);
  if (sequence.size() > 1) code_point &= 0x7fU >> sequence.size();
  for (const char byte : sequence.substr(1)) {
    code_point = code_point << 6 | (static_cast<unsigned char>(byte) & 0x3fU);
  }
  return code_point;
}

std::string printable(std::string_view text) {
  return escape_controls(text, false);
}

std::string printable_lines(std::string_view text) {
  return escape_controls(text, true);
}

}  // namespace lockstep::check
