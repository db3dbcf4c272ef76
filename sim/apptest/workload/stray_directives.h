// Finds the comments of a workload file that were meant as directives. As comments, they would
// silently add their SQL to the section above, and an invariant would never be checked.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::sim {

// `sql` is one section without its directives, and begins on `line`. Errc::invalid: "line N: " and
// how to write the directive there. A comment that may also be prose gets a warning instead.
Status check_stray_directives(std::string_view sql, std::size_t line,
                              std::vector<std::string>& warnings);

}  // namespace lockstep::sim
