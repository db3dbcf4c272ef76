// Reads the definition of a vector index from its CREATE INDEX statement. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "sql/vectors/distance.h"

namespace lockstep::sql::vectors {

// The views are SQL, and point into the statement.
struct IndexText {
  std::string_view column;
  Metric metric = Metric::cosine;
  std::string_view where = {};  // The clause with its keyword, or empty.
};

// Accepts any text, and fails unless the index has the one key libsql_vector_idx(COLUMN, ...).
Result<IndexText> parse_index(std::string_view sql);

// The name that `main.NAME` or a name in quotes stands for.
std::string bare_name(std::string_view name);

}  // namespace lockstep::sql::vectors
