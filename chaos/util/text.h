// Text helpers for showing what nodes, agents and input files said, and for searching node logs.
#pragma once

#include <cstddef>
#include <istream>
#include <string>
#include <string_view>

namespace lockstep::chaos {

// Returns the text with each byte of a control character or of malformed UTF-8 written as \xNN, so
// that it cannot control a terminal or start a new line.
std::string printable(std::string_view text);

// Applies printable() to each line, indents it and ends it with a newline. An indented line cannot
// be mistaken for a verdict, which starts in the first column.
std::string indented(std::string_view text);

// Returns the word as it must be typed in a POSIX shell.
std::string shell_quoted(std::string_view word);

// Counts the lines that contain at least one of the fragments, which are separated by '|'.
std::size_t count_lines_with(std::istream& lines, std::string_view fragments);

}  // namespace lockstep::chaos
