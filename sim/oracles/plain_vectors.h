// What the setting check_vectors means for the tables of sim/features/sql/vector_sql.h. It reads no
// vector: each wrong vector that a client writes has a new number in the column is_wrong, so a
// statement is refused if it brings a new number into an index.
#pragma once

#include <functional>
#include <string_view>

#include "sql/result.h"

struct sqlite3;

namespace lockstep::sim {

// The start of the error of a refused statement.
inline constexpr std::string_view kVectorRefusal = "vector index(insert)";

// Whether this statement writes one of those tables.
[[nodiscard]] bool writes_vector_table(std::string_view sql);
// Calls `run`, which runs one such statement to its end, and undoes that if it must be refused.
sql::StatementResult with_vector_check(sqlite3* db,
                                       const std::function<sql::StatementResult()>& run);

}  // namespace lockstep::sim
