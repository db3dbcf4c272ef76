#include "sql/functions/python_pattern.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace lockstep::sql::functions {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kHexDigits = "0123456789abcdefABCDEF";
constexpr std::string_view kFlagLetters = "aimsuxJnU^";

// The length of the prefix of `text` that consists of `characters`.
std::size_t run_of(std::string_view text, std::string_view characters) {
  return std::min(text.find_first_not_of(characters), text.size());
}

class PatternTranslator {
 public:
  explicit PatternTranslator(std::string_view pattern) : rest_(pattern) {}

  TranslatedPattern run() && {
    while (read_global_flags()) {
    }
    while (!rest_.empty()) {
      if (rest_.starts_with('\\'))
        read_escape();
      else if (is_in_set_)
        read_in_set();
      else
        read_outside_set();
    }
    return std::move(result_);
  }

 private:
  void copy(std::size_t bytes) { replace(bytes, rest_.substr(0, bytes)); }
  void replace(std::size_t bytes, std::string_view with) {
    result_.text += with;
    rest_.remove_prefix(std::min(bytes, rest_.size()));
  }

  // Reads a leading group such as "(?ia)". PCRE2 has neither "a" nor "u".
  bool read_global_flags() {
    if (!rest_.starts_with("(?")) return false;
    std::string flags(rest_.substr(2, run_of(rest_.substr(2), kFlagLetters)));
    const std::size_t end = 2 + flags.size();
    if (flags.empty() || !rest_.substr(end).starts_with(')')) return false;
    if (std::erase(flags, 'a') > 0) result_.is_ascii = true;
    if (flags.contains('x')) is_verbose_ = true;
    std::erase(flags, 'u');
    replace(end + 1, flags.empty() ? "" : "(?" + flags + ")");
    return true;
  }

  void read_escape() {
    if (rest_.starts_with("\\Z") && !is_in_set_) return replace(2, "\\z");
    if (rest_.starts_with("\\v")) return replace(2, "\\x0b");
    const std::size_t digits = rest_.starts_with("\\u") ? 4 : rest_.starts_with("\\U") ? 8 : 0;
    if (digits == 0 || run_of(rest_.substr(2, digits), kHexDigits) < digits) return copy(2);
    replace(2 + digits, "\\x{" + std::string(rest_.substr(2, digits)) + "}");
  }

  // Python has no POSIX classes, so the characters that would begin one are escaped.
  void read_bracket() {
    copy(1);
    if (run_of(rest_.substr(0, 1), ":.=") == 0) return;
    result_.text += '\\';
    copy(1);
  }

  void read_in_set() {
    if (rest_.starts_with('[')) return read_bracket();
    is_in_set_ = !rest_.starts_with(']');
    copy(1);
  }

  void read_outside_set() {
    if (rest_.starts_with('[')) {
      is_in_set_ = true;
      // A set cannot be empty, so "]" at its start is a member.
      if (rest_.starts_with("[]")) return copy(2);
      return rest_.starts_with("[^]") ? copy(3) : read_bracket();
    }
    if (rest_.starts_with("(?#")) return copy(rest_.find(')'));
    if (rest_.starts_with('#') && is_verbose_) return copy(rest_.find('\n'));
    if (rest_.starts_with("{,") &&
        rest_.substr(2 + run_of(rest_.substr(2), kDecimalDigits)).starts_with('}'))
      return replace(1, "{0");
    copy(1);
  }

  std::string_view rest_;
  TranslatedPattern result_;
  bool is_in_set_ = false;
  bool is_verbose_ = false;
};

bool may_ignore_case(std::string_view pattern) {
  for (std::size_t at = pattern.find("(?"); at != std::string_view::npos;
       at = pattern.find("(?", at + 2)) {
    const std::string_view rest = pattern.substr(at + 2);
    const std::string_view letters = rest.substr(0, rest.find_first_of("():<=!"));
    if (letters.contains('i')) return true;
  }
  return false;
}

// An upper bound on the code point that `text` begins with, as the end of a range.
std::uint64_t range_end_bound(std::string_view text) {
  constexpr std::uint64_t kOneByte = 0x100, kBasicPlane = 0x10000, kAnyCharacter = 0x110000;
  if (text.empty()) return 0;
  if (text.starts_with("\\x{")) return text.find('}') <= 7 ? kBasicPlane : kAnyCharacter;
  if (text.starts_with('\\')) {
    text.remove_prefix(1);
    if (run_of(text.substr(0, 1), "oNQE") == 1) return kAnyCharacter;
  }
  const auto lead = static_cast<unsigned char>(text.empty() ? '\0' : text.front());
  return lead >= 0xf0 ? kAnyCharacter : lead >= 0x80 ? kBasicPlane : kOneByte;
}

}  // namespace

TranslatedPattern translate_pattern(std::string_view pattern) {
  TranslatedPattern result = PatternTranslator(pattern).run();
  const std::string_view text = result.text;
  if (!may_ignore_case(text)) return result;
  for (std::size_t at = text.find('-'); at != std::string_view::npos; at = text.find('-', at + 1)) {
    // With the flag (?xx), PCRE2 skips blanks in a set.
    const std::string_view rest = text.substr(at + 1);
    result.folded_characters += range_end_bound(rest.substr(run_of(rest, " \t")));
  }
  return result;
}

}  // namespace lockstep::sql::functions
