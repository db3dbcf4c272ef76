#include "sql/stream/row_changes.h"

#include <sqlite3_shim.h>

#include <algorithm>
#include <bit>
#include <string_view>

namespace lockstep::sql {

void RowChanges::watch() {
  usual_ = connection_.replace_row_hook({&on_row, this});
}

void RowChanges::unwatch() {
  connection_.replace_row_hook(usual_);
}

void RowChanges::begin_statement(std::span<const RowId> locked) {
  locked_ = locked;
  locked_row_.reset();
  has_inserted_ = false;
}

void RowChanges::on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                        sqlite3_int64 old_row_id, sqlite3_int64 new_row_id) {
  auto& changes = *static_cast<RowChanges*>(self);
  if (changes.usual_.call != nullptr)
    changes.usual_.call(changes.usual_.context, db, op, database, table, old_row_id, new_row_id);
  // The index of a virtual table differs after every write of another transaction. Its rows, which
  // a full-text table keeps in NAME_content, do not.
  const std::string_view name = table;
  const bool is_index = lockstep_sqlite3_is_nested(db) != 0 && !name.ends_with("_content");
  if (!is_index && std::string_view(database) == "main")
    changes.add(op, name, old_row_id, new_row_id);
}

void RowChanges::add(int op, std::string_view table, std::int64_t old_row_id,
                     std::int64_t new_row_id) {
  const std::uint64_t old_values = op == SQLITE_INSERT ? 0 : hash_of_values(&sqlite3_preupdate_old);
  RunningHash change;
  change.add(table);
  // SQLite gives 0 for a table without rowids. Two transactions that start from the same row of
  // such a table see the same old values.
  change.add(old_row_id == 0 ? old_values : static_cast<std::uint64_t>(old_row_id));
  const RowId row = change.value();
  change.add(old_values);
  change.add(static_cast<std::uint64_t>(new_row_id));
  if (op != SQLITE_DELETE) change.add(hash_of_values(&sqlite3_preupdate_new));
  hash_.add(change.value());
  has_inserted_ = has_inserted_ || op == SQLITE_INSERT;
  if (op == SQLITE_INSERT) return;
  if (rows_.size() < kChangedRowsMax()) rows_.push_back({.row = row, .change = change.value()});
  if (!locked_row_ && std::ranges::binary_search(locked_, row)) locked_row_ = row;
}

// The copies that SQLite makes for the hook do not count against the request's memory limit.
std::uint64_t RowChanges::hash_of_values(ValueFn value_of) {
  const ArmedScope unmetered(connection_.meter(), false);
  sqlite3* const db = connection_.handle();
  RunningHash hash;
  for (int column = 0; column < sqlite3_preupdate_count(db); ++column) {
    sqlite3_value* value = nullptr;
    // A virtual generated column has no value here.
    if (value_of(db, column, &value) != SQLITE_OK || value == nullptr) continue;
    const int type = sqlite3_value_type(value);
    hash.add(static_cast<std::uint64_t>(type));
    if (type == SQLITE_INTEGER) {
      hash.add(static_cast<std::uint64_t>(sqlite3_value_int64(value)));
    } else if (type == SQLITE_FLOAT) {
      hash.add(std::bit_cast<std::uint64_t>(sqlite3_value_double(value)));
    } else if (const void* const bytes = sqlite3_value_blob(value)) {
      hash.add(std::string_view(static_cast<const char*>(bytes),
                                static_cast<std::size_t>(sqlite3_value_bytes(value))));
    }
  }
  return hash.value();
}

}  // namespace lockstep::sql
