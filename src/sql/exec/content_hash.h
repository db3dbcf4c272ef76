// A hash of what a database says, not of how its pages say it.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {

// Schema, rows (row ids included) and the replicated counters; independent of the order in which
// rows and tables are found. The chunks of an upload to release 0.1.0 (kPiecesTable) do not count.
Result<std::uint64_t> hash_content(Connection& connection);

}  // namespace lockstep::sql
