#include "shell/util/text.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cwchar>

namespace lockstep::shell {
namespace {

constexpr std::size_t kTabColumns = 8;

bool is_plain(unsigned char c) {
  return c >= 0x20 && c < 0x7F;
}

struct Character {
  std::string_view bytes;
  std::uint32_t code = 0;  // 0xFFFD for a byte that belongs to none
  bool valid = true;
};

Character next_character(std::string_view& text) {
  Character found{text.substr(0, 1), static_cast<unsigned char>(text.front())};
  if (found.code >= 0x80) {
    wchar_t wide = 0;
    std::mbstate_t state{};
    const std::size_t size = std::mbrtowc(&wide, text.data(), text.size(), &state);
    found.valid = size != 0 && size <= text.size();
    found.code = found.valid ? static_cast<std::uint32_t>(wide) : 0xFFFDU;
    if (found.valid) found.bytes = text.substr(0, size);
  }
  text.remove_prefix(found.bytes.size());
  return found;
}

// Embeddings, overrides and isolates: with them, a value could show another text than it is.
bool turns_text(std::uint32_t code) {
  return (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
}

std::string doubled(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text) {
    if (c == quote) out += c;
    out += c;
  }
  return out + quote;
}

}  // namespace

std::string quoted_name(std::string_view name) {
  return doubled(name, '"');
}
std::string literal(std::string_view text) {
  return doubled(text, '\'');
}

std::size_t width_of(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) {
    if (is_plain(static_cast<unsigned char>(text.front()))) {
      ++width;
      text.remove_prefix(1);
      continue;
    }
    const int columns = ::wcwidth(static_cast<wchar_t>(next_character(text).code));
    width += columns < 0 ? 1U : static_cast<std::size_t>(columns);
  }
  return width;
}

std::string harmless(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const auto first = static_cast<unsigned char>(text.front());
    if (is_plain(first) || first == '\n' || first == '\t') {
      out += text.front();
      text.remove_prefix(1);
      continue;
    }
    const Character next = next_character(text);
    if (!next.valid) {
      out += "\uFFFD";
    } else if (next.code < 0x20 || next.code == 0x7F) {
      out += '^';
      out += static_cast<char>(next.code ^ 0x40);
    } else if (next.code < 0xA0 || next.code == 0x2028 || next.code == 0x2029 ||
               turns_text(next.code)) {
      char escaped[16];
      std::snprintf(escaped, sizeof escaped, "\\u%04x", next.code);
      out += escaped;
    } else {
      out += next.bytes;
    }
  }
  return out;
}

std::string harmless_line(std::string_view text) {
  std::string out;
  for (const char c : harmless(text)) {
    if (c == '\n') out += '^';
    out += c == '\n' ? 'J' : c;
  }
  return out;
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return std::to_string(count) + ' ' + std::string(noun) + (count == 1 ? "" : "s");
}

std::vector<std::string> lines_of_cell(std::string_view text) {
  std::vector<std::string> lines(1);
  const std::string safe = harmless(text);
  if (safe.find_first_of("\n\t") == std::string::npos) {
    lines[0] = safe;
    return lines;
  }
  for (const char c : safe) {
    if (c == '\n') {
      lines.emplace_back();
    } else if (c == '\t') {
      lines.back().append(kTabColumns - width_of(lines.back()) % kTabColumns, ' ');
    } else {
      lines.back() += c;
    }
  }
  return lines;
}

bool same_word(std::string_view text, std::string_view word) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::ranges::equal(text, word, {}, lower, lower);
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n\f\v";
  const std::size_t begin = text.find_first_not_of(kSpace);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kSpace) - begin + 1);
}

}  // namespace lockstep::shell
