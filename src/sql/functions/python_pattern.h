// Rewrites a regular expression from the syntax of Python's `re` module to that of PCRE2. The two
// mostly agree, and what only PCRE2 knows is passed on unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sql::functions {

struct TranslatedPattern {
  std::string text;
  // The flag (?a): \w, \d, \s and \b match only ASCII.
  bool is_ascii = false;
  // An upper bound on the characters whose other case the compiler looks up, one by one, for the
  // ranges of a case-insensitive pattern.
  std::uint64_t folded_characters = 0;
};

TranslatedPattern translate_pattern(std::string_view pattern);

}  // namespace lockstep::sql::functions
