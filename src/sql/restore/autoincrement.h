// Reads and raises the AUTOINCREMENT counters in sqlite_sequence, so that an undo does not give out
// a number twice. Errc::invalid has SQLite's message.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"

struct sqlite3;

namespace lockstep::sql {

// The highest number that was given out, by the table's name.
using AutoincrementCounters = std::map<std::string, std::int64_t>;

// Raises each counter of the main database of `db` that is below its value in `counters`. A table
// that does not exist gets its counter too, because it may be created again. Returns how many were
// raised.
Result<std::uint64_t> raise_autoincrement(sqlite3* db, const AutoincrementCounters& counters);

// Raises the counters of `to` to those of `from`. Returns the error, or "".
std::string carry_autoincrement(sqlite3* from, sqlite3* to);

}  // namespace lockstep::sql
