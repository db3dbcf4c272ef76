// Text as a terminal shows it: how wide it is, and without what a terminal would obey instead of
// showing. Needs the process's LC_CTYPE to be a UTF-8 locale (main sees to it).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::shell {

// In columns of a terminal. Control characters and bytes that are no UTF-8 count one.
std::size_t width_of(std::string_view text);

// Control characters as ^X, U+0080..U+009F and what reverses the direction of text as \u009b, other
// bytes that are no UTF-8 as U+FFFD. Line feeds and tabs stay.
std::string harmless(std::string_view text);

// Like harmless(), but a line feed becomes ^J, so the text cannot pass for several lines of output.
std::string harmless_line(std::string_view text);

// Returns "1 row" or "2 rows".
std::string counted(std::uint64_t count, std::string_view noun);

// The lines of a cell, harmless, with tabs as blanks. At least one.
std::vector<std::string> lines_of_cell(std::string_view text);

// Whether "text" is `word` but for the case of ASCII letters.
bool same_word(std::string_view text, std::string_view word);
// As SQL writes a name, "it""s", and a text, 'it''s'.
std::string quoted_name(std::string_view name);
std::string literal(std::string_view text);

// What some editors put before the first character of a file.
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Without white space at both ends.
std::string_view trimmed(std::string_view text);

}  // namespace lockstep::shell
