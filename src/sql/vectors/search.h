// The exact search behind vector_top_k(). A vector index stores no vectors. It only names a column,
// a metric and perhaps a WHERE clause, and the search scans the table. Its queries are nested in
// the running statement, so they share its snapshot and its limits. The connection's worker only.
#pragma once

#include <sqlite3.h>

#include <expected>
#include <string>
#include <string_view>

#include "sql/vectors/nearest.h"

namespace lockstep::sql::vectors {

struct SearchError {
  int code = SQLITE_ERROR;
  std::string text;
};

template <class T>
using Searched = std::expected<T, SearchError>;

// Offers `nearest` each row of the index whose vector is not NULL. After an error, which may be an
// interruption, `nearest` is incomplete.
Searched<void> search_index(sqlite3* db, std::string_view index, sqlite3_value* query,
                            Nearest& nearest);

// The error for a wrong argument, definition or row.
std::unexpected<SearchError> search_refused(std::string_view why);
// The error with SQLite's text for this code.
std::unexpected<SearchError> search_failed(int code);

}  // namespace lockstep::sql::vectors
