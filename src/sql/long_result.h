// Results that take a while to go through, even to be destroyed: no turn is to do that.
#pragma once

#include "sql/result.h"

namespace lockstep::sql {

// Whether it takes 64 KiB or more, in memory or in an answer. Looks at no more of it than that.
bool is_long(const CommandResult& result);
// About what its rows and errors take of memory, by the first twenty thousand statements and
// values.
std::uint64_t bytes_of_rows(const CommandResult& result);

}  // namespace lockstep::sql
