#include "sql/vectors/search.h"

#include <fmt/format.h>

#include <utility>

#include "base/bugs.h"
#include "sql/sandbox/bounded.h"
#include "sql/vectors/distance.h"
#include "sql/vectors/index_scan.h"
#include "sql/vectors/value.h"

namespace lockstep::sql::vectors {
namespace {

// A charge may read the clock, so one is made for this many bytes of rows together.
constexpr std::uint64_t kChargedBytes = 32U << 10U;

Searched<void> run_scan(sqlite3* db, const Scan& scan, const Vector& query, Nearest& nearest) {
  sqlite3_stmt* const rows = scan.rows.get();
  const Instructions instructions = best_instructions();
  std::string storage;
  std::uint64_t uncharged = 0;
  int code = SQLITE_OK;
  for (std::int64_t position = 1; (code = sqlite3_step(rows)) == SQLITE_ROW; ++position) {
    sqlite3_value* const value = sqlite3_column_value(rows, 1);
    if (sqlite3_value_type(value) == SQLITE_NULL) continue;
    const Result<Vector> vector = vector_of(value, storage);
    // Skipping such a row would hide it for ever.
    if (!vector || vector->shape != scan.shape)
      return search_refused(
          fmt::format("correct or delete {}: {}. With the cluster setting check_vectors, "
                      "such a row is refused when it is written",
                      describe_row(scan), mismatch_of(vector, scan.shape)));
    if (!nearest.offer({.distance = distance_between(query, *vector, scan.metric, instructions),
                        .number = scan.has_rowid ? sqlite3_column_int64(rows, 0) : position,
                        .key = scan.has_rowid ? nullptr : sqlite3_column_value(rows, 0)}))
      return search_failed(SQLITE_NOMEM);
    uncharged += static_cast<std::uint64_t>(sqlite3_value_bytes(value));
    if (uncharged >= kChargedBytes && !charge(db, std::exchange(uncharged, 0)))
      return search_failed(SQLITE_INTERRUPT);
  }
  if (code == SQLITE_DONE && !charge(db, uncharged)) return search_failed(SQLITE_INTERRUPT);
  if (code == SQLITE_DONE || (LOCKSTEP_BUG(search_swallows_interrupt) && code == SQLITE_INTERRUPT))
    return {};
  return nested_error(db, code);
}

}  // namespace

Searched<void> search_index(sqlite3* db, std::string_view index, sqlite3_value* query,
                            Nearest& nearest) {
  TRY_ASSIGN(const Scan scan, prepare_scan(db, index, ScanScope::all_rows));
  std::string storage;
  const Result<Vector> vector = vector_of(query, storage);
  if (!vector || vector->shape != scan.shape)
    return search_refused(
        fmt::format("the query does not fit the column: {}", mismatch_of(vector, scan.shape)));
  return run_scan(db, scan, *vector, nearest);
}

std::unexpected<SearchError> search_refused(std::string_view why) {
  return std::unexpected(SearchError{SQLITE_ERROR, fmt::format("vector_top_k(): {}", why)});
}

std::unexpected<SearchError> search_failed(int code) {
  return std::unexpected(SearchError{code, sqlite3_errstr(code)});
}

}  // namespace lockstep::sql::vectors
