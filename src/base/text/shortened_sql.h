// Shortens a statement for display. An ORM names every column, so the end tells its queries apart.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep {

// Returns at most `bytes_max` bytes, which must be at least 20. If `sql` is longer, "..." replaces
// the middle of its lists, and if that is not enough, the middle of the whole text.
std::string shortened_sql(std::string_view sql, std::size_t bytes_max);

}  // namespace lockstep
