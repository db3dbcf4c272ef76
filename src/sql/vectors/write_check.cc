#include "sql/vectors/write_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "sql/vectors/index_text.h"
#include "sql/vectors/value.h"

namespace lockstep::sql::vectors {
namespace {

// Ignores the case of ASCII letters, as SQLite does in names.
bool contains_name(std::string_view text, std::string_view name) {
  const auto fold = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return name.empty() || !std::ranges::search(text, name, {}, fold, fold).empty();
}

std::string_view column_text(sqlite3_stmt* row, int column) {
  return content_of(sqlite3_column_value(row, column));
}

// Returns nullopt if a search accepts the value.
std::optional<std::string> fault_of(sqlite3_value* value, Shape declared) {
  if (sqlite3_value_type(value) == SQLITE_NULL) return std::nullopt;
  std::string storage;
  const Result<Vector> vector = vector_of(value, storage);
  if (vector && vector->shape == declared) return std::nullopt;
  return mismatch_of(vector, declared);
}

// Checks the remaining rows of a scan, whose last step returned `code`, and resets it. The error
// begins like libSQL's.
Searched<void> check_rows(sqlite3* db, const Scan& scan, int code) {
  sqlite3_stmt* const rows = scan.rows.get();
  const NestedQuery reset(rows, &sqlite3_reset);
  for (; code == SQLITE_ROW; code = sqlite3_step(rows)) {
    if (const auto fault = fault_of(sqlite3_column_value(rows, 1), scan.shape))
      return std::unexpected(SearchError{
          SQLITE_ERROR,
          fmt::format("vector index(insert): {}; {} needs NULL or a vector of the type {}", *fault,
                      describe_row(scan), column_type_of(scan.shape))});
  }
  if (code != SQLITE_DONE) return nested_error(db, code);
  return {};
}

}  // namespace

WriteCheck::Value WriteCheck::Value::of(sqlite3_value* value) {
  Value copy{.type = sqlite3_value_type(value), .bytes = std::string(content_of(value))};
  if (copy.type == SQLITE_INTEGER) copy.integer = sqlite3_value_int64(value);
  if (copy.type == SQLITE_FLOAT) copy.real = sqlite3_value_double(value);
  return copy;
}

Searched<WriteCheck> WriteCheck::of_schema(sqlite3* db) {
  TRY_ASSIGN(const NestedQuery objects,
             prepare_nested(db, "SELECT type, name, tbl_name, sql FROM main.sqlite_schema"));
  sqlite3_stmt* const row = objects.get();
  WriteCheck check(db);
  int code = SQLITE_OK;
  while ((code = sqlite3_step(row)) == SQLITE_ROW) {
    if (column_text(row, 0) == "index" && parse_index(column_text(row, 3)))
      TRY(check.add_index(std::string(column_text(row, 1)), std::string(column_text(row, 2))));
  }
  if (code != SQLITE_DONE) return nested_error(db, code);
  if (!check.has_indexes()) return check;
  sqlite3_reset(row);
  while ((code = sqlite3_step(row)) == SQLITE_ROW) {
    const std::string_view sql = column_text(row, 3);
    const bool is_writer =
        column_text(row, 0) == "trigger"
            ? check.may_be_written_by(sql)
            : std::ranges::count(check.indexes_, column_text(row, 1), &Index::table) > 0 &&
                  contains_name(sql, "references");
    check.has_indirect_writes_ = check.has_indirect_writes_ || is_writer;
  }
  if (code != SQLITE_DONE) return nested_error(db, code);
  return check;
}

Searched<void> WriteCheck::add_index(std::string name, std::string table) {
  Searched<Scan> lookup = prepare_scan(db_, name, ScanScope::one_row);
  if (!lookup && lookup.error().code == SQLITE_ERROR) return {};
  if (!lookup) return std::unexpected(lookup.error());
  Index index{.name = std::move(name), .table = std::move(table), .lookup = std::move(*lookup)};
  // SQL may spell such a name with doubled quotes.
  if (index.table.find_first_of("'\"`") != std::string::npos) has_indirect_writes_ = true;
  const auto is_selected = [&index](int result_column, std::string_view column) {
    const char* const origin = sqlite3_column_origin_name(index.lookup.rows.get(), result_column);
    return origin != nullptr && column == origin;
  };
  constexpr int kColumnName = 1, kHidden = 6, kVirtual = 2;
  TRY_ASSIGN(const NestedQuery columns,
             prepare_nested(db_, fmt::format("PRAGMA main.table_xinfo({})", index.lookup.table)));
  int code = SQLITE_OK;
  for (int position = 0; (code = sqlite3_step(columns.get())) == SQLITE_ROW &&
                         sqlite3_column_int(columns.get(), kHidden) != kVirtual;
       ++position) {
    if (is_selected(0, column_text(columns.get(), kColumnName))) index.key_column = position;
    if (is_selected(1, column_text(columns.get(), kColumnName))) index.vector_column = position;
  }
  if (code != SQLITE_ROW && code != SQLITE_DONE) return nested_error(db_, code);
  indexes_.push_back(std::move(index));
  return {};
}

bool WriteCheck::may_be_written_by(std::string_view sql) const {
  return has_indirect_writes_ || std::ranges::any_of(indexes_, [sql](const Index& index) {
           return contains_name(sql, index.table);
         });
}

sqlite3_value* WriteCheck::hook_value(HookValueFn value_of, std::optional<int> column) const {
  sqlite3_value* value = nullptr;
  return column && value_of(db_, *column, &value) == SQLITE_OK ? value : nullptr;
}

std::optional<WriteCheck::Value> WriteCheck::key_of(const Index& index, HookValueFn value_of,
                                                    std::int64_t rowid) const {
  if (index.lookup.has_rowid) return Value{.integer = rowid};
  sqlite3_value* const key = hook_value(value_of, index.key_column);
  return key == nullptr ? std::nullopt : std::optional(Value::of(key));
}

// Returns the code of the first step.
int WriteCheck::look_up(const Scan& lookup, const Value& key) {
  sqlite3_stmt* const rows = lookup.rows.get();
  int code = SQLITE_OK;
  if (key.type == SQLITE_INTEGER)
    code = sqlite3_bind_int64(rows, 1, key.integer);
  else if (key.type == SQLITE_FLOAT)
    code = sqlite3_bind_double(rows, 1, key.real);
  else if (key.type == SQLITE_TEXT)
    code = sqlite3_bind_text64(rows, 1, key.bytes.data(), key.bytes.size(), SQLITE_TRANSIENT,
                               SQLITE_UTF8);
  else
    code = sqlite3_bind_blob64(rows, 1, key.bytes.data(), key.bytes.size(), SQLITE_TRANSIENT);
  return code == SQLITE_OK ? sqlite3_step(rows) : code;
}

// Whether the row that is about to be updated was a wrong row of the index before the statement,
// and has this vector. Null stands for any vector. The table still holds the old row.
bool WriteCheck::was_wrong(const Index& index, std::int64_t old_rowid,
                           sqlite3_value* vector) const {
  const std::optional<Value> key = key_of(index, &sqlite3_preupdate_old, old_rowid);
  if (!key || index.noted.contains(*key)) return false;
  const NestedQuery reset(index.lookup.rows.get(), &sqlite3_reset);
  if (look_up(index.lookup, *key) != SQLITE_ROW) return false;
  sqlite3_value* const stored = sqlite3_column_value(index.lookup.rows.get(), 1);
  return fault_of(stored, index.lookup.shape) &&
         (vector == nullptr || Value::of(vector) == Value::of(stored));
}

void WriteCheck::note_row(bool is_update, std::string_view table, std::int64_t old_rowid,
                          std::int64_t new_rowid) {
  for (Index& index : indexes_) {
    if (index.table != table || index.needs_scan) continue;
    sqlite3_value* const vector = hook_value(&sqlite3_preupdate_new, index.vector_column);
    if (vector != nullptr && !fault_of(vector, index.lookup.shape)) continue;
    if (is_update && was_wrong(index, old_rowid, vector)) continue;
    std::optional<Value> key = key_of(index, &sqlite3_preupdate_new, new_rowid);
    if (key) noted_bytes_ += 2 * sizeof(Value) + key->bytes.size();
    if (key && noted_bytes_ <= kNotedBytesMax)
      index.noted.insert(std::move(*key));
    else
      index.needs_scan = true;
  }
}

Searched<void> WriteCheck::check_index(const Index& index) const {
  if (index.needs_scan) {
    TRY_ASSIGN(const Scan scan, prepare_scan(db_, index.name, ScanScope::all_rows));
    return check_rows(db_, scan, sqlite3_step(scan.rows.get()));
  }
  for (const Value& key : index.noted)
    TRY(check_rows(db_, index.lookup, look_up(index.lookup, key)));
  return {};
}

Searched<void> WriteCheck::check_noted_rows() {
  Searched<void> outcome;
  for (const Index& index : indexes_)
    if (outcome) outcome = check_index(index);
  forget_noted_rows();
  return outcome;
}

void WriteCheck::forget_noted_rows() {
  for (Index& index : indexes_) {
    index.noted.clear();
    index.needs_scan = false;
  }
  noted_bytes_ = 0;
}

}  // namespace lockstep::sql::vectors
