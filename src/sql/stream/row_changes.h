// RowChanges follows what a concurrent transaction changes, through SQLite's pre-update hook. A
// repeat that has the same hash has made the same changes to the same old rows.
// Executor's worker only.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "sql/exec/connection.h"
#include "sql/stream.h"

namespace lockstep::sql {

class RowChanges {
 public:
  // `connection` outlives it. Every row is passed on to the pre-update hook that watch() replaces.
  explicit RowChanges(Connection& connection) : connection_(connection) {}

  // Call these around the step in which a statement makes its changes. The hook must not be set
  // while statements are prepared for the cache, because it slows down a DELETE without WHERE.
  void watch();
  void unwatch();

  // Call this before each statement. `locked` is sorted, and must stay valid while it runs.
  void begin_statement(std::span<const RowId> locked);
  [[nodiscard]] bool has_inserted() const { return has_inserted_; }
  // The first of the `locked` rows that the statement has updated or deleted.
  [[nodiscard]] std::optional<RowId> locked_row() const { return locked_row_; }

  // These two cover all statements, including the changes that were rolled back.
  [[nodiscard]] std::uint64_t hash() const { return hash_.value(); }
  // The first kChangedRowsMax updates and deletions.
  [[nodiscard]] const std::vector<ChangedRow>& rows() const { return rows_; }

 private:
  using ValueFn = int (*)(sqlite3*, int, sqlite3_value**);

  static void on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                     sqlite3_int64 old_row_id, sqlite3_int64 new_row_id);
  void add(int op, std::string_view table, std::int64_t old_row_id, std::int64_t new_row_id);
  std::uint64_t hash_of_values(ValueFn value_of);

  Connection& connection_;
  RowHook usual_;
  RunningHash hash_;
  std::vector<ChangedRow> rows_;
  // Of the running statement.
  std::span<const RowId> locked_;
  std::optional<RowId> locked_row_;
  bool has_inserted_ = false;
};

}  // namespace lockstep::sql
