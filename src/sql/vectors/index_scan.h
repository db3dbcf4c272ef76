// Turns the definition of a vector index into a query for its rows. The query is nested in the
// running statement, if there is one. The connection's worker only.
#pragma once

#include <sqlite3.h>

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "sql/vectors/distance.h"
#include "sql/vectors/search.h"

namespace lockstep::sql::vectors {

using NestedQuery = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

// A query for the id and the vector of each row of an index.
struct Scan {
  NestedQuery rows;
  bool has_rowid = true;  // Otherwise the rows come in the order of their ids.
  Shape shape;
  Metric metric = Metric::cosine;
  std::string table, id;  // As SQL names them.
};

enum class ScanScope {
  all_rows,
  one_row,  // The row's id is the query's parameter.
};

// Fails with SQLITE_ERROR if there is no such index, or its definition is wrong.
Searched<Scan> prepare_scan(sqlite3* db, std::string_view index, ScanScope scope);
// Names the table and the id of the current row, for a message.
std::string describe_row(const Scan& scan);
// Says why a value is no vector of the declared shape.
std::string mismatch_of(const Result<Vector>& vector, Shape declared);

Searched<NestedQuery> prepare_nested(sqlite3* db, const std::string& sql);
// The error of a nested query.
std::unexpected<SearchError> nested_error(sqlite3* db, int code);

}  // namespace lockstep::sql::vectors
