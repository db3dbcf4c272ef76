#include "base/text/json_string.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/utf8.h"

namespace lockstep {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";

// By byte: it stands for itself.
constexpr auto kIsPlain = [] {
  std::array<bool, 256> plain{};
  for (std::size_t c = 0x20; c < 0x80; ++c)
    plain[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
  return plain;
}();

// Precondition: `c` is below U+10000.
void append_escaped(std::string& out, std::uint32_t c) {
  switch (c) {
    case '"':
    case '\\':
      out += '\\';
      out += static_cast<char>(c);
      return;
    case '\b':
      out += "\\b";
      return;
    case '\f':
      out += "\\f";
      return;
    case '\n':
      out += "\\n";
      return;
    case '\r':
      out += "\\r";
      return;
    case '\t':
      out += "\\t";
      return;
    default:
      out += "\\u";
      for (const unsigned shift : {12u, 8u, 4u, 0u}) out += kHexDigits[c >> shift & 15];
  }
}

// A sequence that starts with a byte above 0x7f; returns how many bytes it took.
std::size_t append_multibyte(std::string& out, std::string_view text, std::size_t at) {
  const std::size_t length = utf8_length(text, at);
  if (length == 0) {
    out += "\\ufffd";
    return 1;
  }
  const auto sequence = text.substr(at, length);
  if (sequence == "\xe2\x80\xa8") {
    out += "\\u2028";
  } else if (sequence == "\xe2\x80\xa9") {
    out += "\\u2029";
  } else {
    out += sequence;
  }
  return length;
}

}  // namespace

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  append_json_text(out, text);
  out += '"';
}

void append_json_text(std::string& out, std::string_view text) {
  std::size_t plain_from = 0;
  std::size_t at = 0;
  while (at < text.size()) {
    const auto c = static_cast<unsigned char>(text[at]);
    if (kIsPlain[c]) {
      ++at;
      continue;
    }
    out += text.substr(plain_from, at - plain_from);
    if (c < 0x80) {
      append_escaped(out, c);
      ++at;
    } else {
      at += append_multibyte(out, text, at);
    }
    plain_from = at;
  }
  out += text.substr(plain_from);
}

std::string json_string(std::string_view text) {
  const auto is_unchanged = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  std::string out;
  out.reserve(text.size() + 2);
  out += '"';
  for (std::size_t at = 0; at < text.size();) {
    const std::string_view rest = text.substr(at);
    const auto run =
        static_cast<std::size_t>(std::ranges::find_if_not(rest, is_unchanged) - rest.begin());
    if (run > 0) {
      out += rest.substr(0, run);
      at += run;
      continue;
    }
    const std::size_t length = utf8_length(text, at);
    const std::string_view sequence = text.substr(at, std::max<std::size_t>(length, 1));
    const std::uint32_t c = code_point_of(sequence);
    if (length > 0 && (c == '"' || c == '\\' || is_control(c)))
      append_escaped(out, c);
    else
      out += sequence;
    at += sequence.size();
  }
  out += '"';
  return out;
}

}  // namespace lockstep
