// A stream stands for a connection of its own, so its PRAGMAs should return the rows that SQLite
// would. That needs another statement where the server ignores a PRAGMA (sandbox/pragma_policy.h),
// or where a reader would report its own setting instead of the stream's. The settings for quoting,
// which SQLite does not know, return their new or present value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/stream.h"

namespace lockstep::sql {

// Only declared, because node/ includes this file and must not see sqlite3.h.
class Connection;

// The statement to run instead of `sql`, which `connection` has just prepared; or "" for none.
std::string substitute_for_pragma(Connection& connection, std::string_view sql,
                                  const StreamState& state);

// Whether SQLite takes this value of a PRAGMA for true.
bool is_switched_on(std::string_view value);

// Whether the stream has switched PRAGMA query_only on.
bool is_query_only(const StreamState& state);

// Whether the stream has switched PRAGMA defer_foreign_keys on.
bool defers_foreign_keys(const StreamState& state);

// The limit that `PRAGMA analysis_limit=value` sets, or nothing if SQLite ignores this value.
std::optional<std::uint32_t> analysis_limit_of(std::string_view value);

}  // namespace lockstep::sql
