// The sqlite3 shell ends a statement at a line that has only "go" or "/". But such a line can also
// be a name or a division, and to cut an UPDATE off there would drop its WHERE. So the line ends a
// statement only if the text around it shows that the statement cannot go on.
#pragma once

#include <optional>
#include <string_view>

namespace lockstep::shell {

// Whether the line is "go" or "/", apart from white space and complete comments after it.
bool is_terminator(std::string_view line);

// Whether the statement cannot end here, because a name or a value must follow.
bool expects_operand(std::string_view sql);
// Whether the statement is of a kind that no terminator can continue, such as COMMIT.
bool has_no_expressions(std::string_view sql);

// `held` is a terminator's line and the lines after it, and `line` is the next. Returns nothing
// while more lines are needed to tell.
std::optional<bool> terminator_ends_statement(std::string_view held, std::string_view line);

}  // namespace lockstep::shell
