#include "api/text/user_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/utf8.h"

namespace lockstep::api {
namespace {

// Without a byte order mark, UTF-16 is recognized by two leading ASCII characters.
bool looks_like_utf16(std::string_view text) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) return true;
  if (text.size() < 4) return false;
  const auto zero = [text](std::size_t at) { return text[at] == '\0'; };
  return zero(0) == zero(2) && zero(1) == zero(3) && zero(0) != zero(1);
}

}  // namespace

std::string_view without_bom(std::string_view text) {
  return text.starts_with(kUtf8Bom) ? text.substr(kUtf8Bom.size()) : text;
}

std::string position_in(std::string_view text, std::size_t offset) {
  const std::string_view before = text.substr(0, offset);
  const std::string_view line = before.substr(before.rfind('\n') + 1);
  const auto begins_character = [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0U) != 0x80;
  };
  return fmt::format("line {}, column {}", std::ranges::count(before, '\n') + 1,
                     std::ranges::count_if(line, begins_character) + 1);
}

Status check_utf8(std::string_view text) {
  if (looks_like_utf16(text))
    return fail(Errc::invalid, "the text is encoded as UTF-16; convert it to UTF-8");
  if (is_valid_utf8(text)) return {};
  std::size_t at = 0;
  while (const std::size_t length = utf8_length(text, at)) at += length;
  return fail(Errc::invalid,
              fmt::format("{}: byte 0x{:02X} is not valid UTF-8; convert the text to UTF-8 (it may "
                          "be Latin-1 or Windows-1252)",
                          position_in(text, at), static_cast<unsigned char>(text[at])));
}

std::string escape_controls(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = utf8_length(text, at);
    if (length == 0) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(text[at++]));
      continue;
    }
    const std::string_view sequence = text.substr(at, length);
    at += length;
    const std::uint32_t code = code_point_of(sequence);
    if (!is_control(code))
      out += sequence;
    else if (code == '\n')
      out += "\\n";
    else if (code == '\r')
      out += "\\r";
    else if (code == '\t')
      out += "\\t";
    else
      out += fmt::format("\\u{:04x}", code);
  }
  return out;
}

}  // namespace lockstep::api
