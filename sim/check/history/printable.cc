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

std::string printable(std::string_view text) {
  return escape_controls(text, false);
}

std::string printable_lines(std::string_view text) {
  return escape_controls(text, true);
}

}  // namespace lockstep::check
