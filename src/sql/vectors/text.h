// Vectors as text, such as "[1, -2, 0.1]". The results depend neither on the locale nor on the
// version of SQLite. Pure; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::sql::vectors {

// Returns at most kElementsMax finite elements. A number that is too small for a double is zero.
Result<std::vector<double>> parse_text(std::string_view text);
// Writes each element as libSQL's "%g" does, with six digits.
std::string format_text(std::span<const double> elements);

}  // namespace lockstep::sql::vectors
