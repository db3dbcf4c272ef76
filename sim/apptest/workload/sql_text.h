// Splits the SQL of a workload file into statements, and finds their lines and parameters.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sim/apptest/workload/workload_file.h"

namespace lockstep::sim {

// Errc::invalid with "line N: " before `text`, in which control characters are escaped.
std::unexpected<Error> error_at(std::size_t line, std::string_view text);

// `sql` begins on line `line` of its file. The semicolon after the last statement is optional.
// Fails for an unclosed quote or comment, and for a parameter that is not of the form :name.
Result<std::vector<UserStatement>> split_statements(std::string_view sql, std::size_t line);

struct SqlComment {
  std::string_view text;  // With its markers.
  std::size_t line = 0;
  bool follows_statement = false;  // The last token before it is a semicolon.
  std::string next_keyword = {};   // The next token, in upper case. Empty if there is none.
};
// The comments of `sql`, which begins on line `line`, up to an unclosed quote or comment.
std::vector<SqlComment> find_comments(std::string_view sql, std::size_t line);

// The first word of a statement, in upper case.
std::string first_keyword(std::string_view sql);

}  // namespace lockstep::sim
