#include "sql/changes/change_capture.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "sql/changes/savepoint_table.h"
#include "sql/exec/own_tables.h"
#include "sql/extensions.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// A part must fit into one SQLite value.
constexpr std::size_t kEventBytesMax = std::size_t{32} << 20U;
constexpr char kRowTooLarge[] = "the values of this row exceed 32 MiB and were not captured";
constexpr char kRowUnreadable[] = "SQLite could not provide the values of this row";
constexpr char kBlobWritten[] =
    "an extension changed a value of this row in place (sqlite3_blob_write), so the values were "
    "not captured; read the row again";
constexpr char kSchemaVersion[] = "PRAGMA main.schema_version";
constexpr char kSchemaChangedByFunction[] =
    "a function of an extension changed the schema; read the schema and the tables again";

bool has_real_affinity(std::string_view declared) {
  const std::string type = to_lower(declared);
  const auto has = [&type](const char* word) { return type.contains(word); };
  if (has("int") || has("char") || has("clob") || has("text") || has("blob")) return false;
  return has("real") || has("floa") || has("doub");
}

// VACUUM counts because it may renumber the rows of a table without a primary key.
bool is_schema_word(std::string_view word) {
  return word == "create" || word == "alter" || word == "drop" || word == "vacuum";
}

std::string_view without_outer_space(std::string_view sql) {
  constexpr char kSpace[] = " \t\r\n;";
  sql.remove_prefix(std::min(sql.find_first_not_of(kSpace), sql.size()));
  return sql.substr(0, sql.find_last_not_of(kSpace) + 1);
}

}  // namespace

ChangeCapture::ChangeCapture(Connection& connection, const CaptureOptions& options,
                             ChangeBuffer& buffer)
    : connection_(connection),
      options_(options),
      buffer_(buffer),
      join_(connection, kJoinTransaction),
      schema_version_(connection, kSchemaVersion),
      shadow_tables_(connection) {}

ChangeCapture::~ChangeCapture() {
  connection_.replace_row_hook({});
  sqlite3_commit_hook(connection_.handle(), nullptr, nullptr);
}

Status ChangeCapture::install() {
  if (add_savepoint_table(connection_.handle(), buffer_) != SQLITE_OK)
    return std::unexpected(connection_.failure());
  connection_.replace_row_hook({&on_row, this});
  sqlite3_commit_hook(connection_.handle(), &on_commit, this);
  return {};
}

void ChangeCapture::forget_schema() {
  tables_.clear();
  shadow_tables_.forget_schema();
}

int ChangeCapture::on_commit(void* self) {
  static_cast<ChangeCapture*>(self)->has_committed_ = true;
  return 0;
}

// This fails after PRAGMA query_only, and so will the client's statement.
Status ChangeCapture::join_transaction() {
  const CountersKept counters(connection_.handle());
  const Status joined = join_.run();
  buffer_.backdate_savepoints();
  return !joined && join_.error_code() == SQLITE_READONLY ? Status() : joined;
}

Status ChangeCapture::before_statement(const Statement& statement) {
  schema_statement_.reset();
  last_blob_write_.reset();
  version_before_functions_.reset();
  if (is_row_word(statement.word()) && !registered_extensions().names.empty()) {
    TRY_ASSIGN(version_before_functions_, schema_version());
  }
  if (!statement.is_read_only() && !statement.is_explain()) {
    if (connection_.in_transaction() && !buffer_.is_tracking()) TRY(join_transaction());
    if (is_schema_word(statement.word())) {
      SchemaStatement schema{.word = std::string(statement.word()),
                             .sql = sqlite3_sql(statement.get()),
                             .table = connection_.authorizer().schema_table()};
      TRY_ASSIGN(schema.version, schema_version());
      TRY_ASSIGN(schema.last_rowid, integer_of("SELECT max(rowid) FROM main.sqlite_schema"));
      if (schema.word == "alter" && has_word(schema.sql, "rename")) {
        TRY_ASSIGN(schema.table_rowid, schema_rowid_of(schema.table));
      }
      schema_statement_ = std::move(schema);
      // A new virtual table fills its shadow tables before this statement ends.
      forget_schema();
    }
  }
  has_committed_ = false;
  return {};
}

// Outside a transaction, the statement's rows count if SQLite has called the commit hook.
Status ChangeCapture::after_statement() {
  TRY(std::exchange(failure_, {}));
  const bool is_autocommit = !connection_.in_transaction();
  if (is_autocommit && !has_committed_) {
    buffer_.roll_back();
    forget_schema();
  }
  TRY(capture_schema_change_by_function());
  // A SELECT can write through an extension's function.
  if (!is_autocommit && !buffer_.is_tracking() && buffer_.has_uncommitted())
    TRY(join_transaction());
  if (schema_statement_) TRY(capture_schema_change(*schema_statement_));
  if (is_autocommit) buffer_.commit();
  return {};
}

Result<std::int64_t> ChangeCapture::integer_of(const char* sql) {
  std::int64_t value = 0;
  TRY(HostStatement(connection_, sql).run({}, [&value](sqlite3_stmt* row) {
    value = sqlite3_column_int64(row, 0);
    return false;
  }));
  return value;
}

Result<std::int64_t> ChangeCapture::schema_version() {
  std::int64_t version = 0;
  TRY(schema_version_.run({}, [&version](sqlite3_stmt* row) {
    version = sqlite3_column_int64(row, 0);
    return false;
  }));
  return version;
}

// SQL that a function runs, as sqlean's eval() does, does not pass through before_statement().
Status ChangeCapture::capture_schema_change_by_function() {
  if (!version_before_functions_) return {};
  TRY_ASSIGN(const std::int64_t version, schema_version());
  if (static_cast<std::int32_t>(version - *version_before_functions_) <= 0) return {};
  forget_schema();
  buffer_.add_other(gap_record(kSchemaChangedByFunction));
  return {};
}

Result<std::int64_t> ChangeCapture::schema_rowid_of(std::string_view table) {
  std::int64_t rowid = 0;
  TRY(HostStatement(connection_,
                    "SELECT rowid FROM main.sqlite_schema WHERE type='table' AND name=?")
          .run({table}, [&rowid](sqlite3_stmt* row) {
            rowid = sqlite3_column_int64(row, 0);
            return false;
          }));
  return rowid;
}

// Returns "" unless the statement renamed its table, which keeps its row in sqlite_schema.
Result<std::string> ChangeCapture::new_name_after(const SchemaStatement& statement) {
  std::string name;
  if (statement.table_rowid == 0) return name;
  TRY(HostStatement(connection_, "SELECT name FROM main.sqlite_schema WHERE rowid=?")
          .run({statement.table_rowid}, [&name](sqlite3_stmt* row) {
            name = text_at(row, 0);
            return false;
          }));
  if (name == statement.table) name.clear();
  return name;
}

// A failed statement that rolls its transaction back can only lower the version.
Status ChangeCapture::capture_schema_change(const SchemaStatement& statement) {
  TRY_ASSIGN(const std::int64_t version, schema_version());
  const auto increase = static_cast<std::int32_t>(version - statement.version);
  if (increase <= 0) return {};
  if (statement.word == "create") return capture_creation(statement.last_rowid);
  TRY_ASSIGN(const std::string new_table, new_name_after(statement));
  add_schema_event(statement.table, without_outer_space(statement.sql), new_table);
  return {};
}

// The event has the stored definition, which for CREATE TABLE AS lists the columns.
Status ChangeCapture::capture_creation(std::int64_t last_rowid) {
  std::string table;
  std::string sql;
  bool has_rows = false;
  TRY(HostStatement(connection_,
                    "SELECT tbl_name, sql, type='table' AND rootpage>0 FROM main.sqlite_schema "
                    "WHERE rowid>? ORDER BY rowid")
          .run({last_rowid}, [&](sqlite3_stmt* row) {
            table = text_at(row, 0);
            sql = text_at(row, 1);
            has_rows = sqlite3_column_int(row, 2) != 0;
            return false;
          }));
  add_schema_event(table, sql);
  return has_rows ? capture_all_rows(table) : Status();
}

bool ChangeCapture::passes_filter(std::string_view table) const {
  return !options_.table_filter || options_.table_filter(table);
}

void ChangeCapture::add_schema_event(std::string_view table, std::string_view sql,
                                     std::string_view new_table) {
  const bool was_captured = table.empty() || passes_filter(table);
  if (!was_captured && (new_table.empty() || !passes_filter(new_table))) return;
  buffer_.add_other(sql.size() + table.size() + new_table.size() <= kEventBytesMax
                        ? schema_record(table, sql, new_table)
                        : gap_record("a schema change of more than 32 MiB was not captured"));
  if (!was_captured && !LOCKSTEP_BUG(renamed_rows_hidden))
    buffer_.add_table_gap(new_table, renamed_rows_reason(table, new_table));
}

// Only CREATE TABLE AS makes a table that is not empty. It numbers the rows from 1. Columns can
// hide all names of the rowid, so the order is that of a plain scan, which a PRAGMA may reverse.
Status ChangeCapture::capture_all_rows(const std::string& name) {
  const std::string any_row = "SELECT 1 FROM main." + name_in_quotes(name);
  TRY_ASSIGN(const std::int64_t has_rows, integer_of(any_row.c_str()));
  if (has_rows == 0) return {};
  TRY_ASSIGN(const Table* const table, table_named(name));
  if (!table->is_captured) return {};
  TRY_ASSIGN(const std::int64_t is_reversed, integer_of("PRAGMA reverse_unordered_selects"));
  RowChange change{.table = name};
  if (is_reversed != 0) {
    const std::string count = "SELECT count(*) + 1 FROM main." + name_in_quotes(name);
    TRY_ASSIGN(change.new_row_id, integer_of(count.c_str()));
  }
  return HostStatement(connection_, "SELECT * FROM main." + name_in_quotes(name))
      .run({}, [&](sqlite3_stmt* row) {
        change.new_row_id += is_reversed != 0 ? -1 : 1;
        row_.clear();
        begin_row_record(row_, change.op, 0, change.new_row_id);
        add_row(change, *table, std::ranges::all_of(table->columns, [&](const auto& column) {
                  return append_value(sqlite3_column_value(row, column.index), column);
                }));
        return true;
      });
}

// SQLite's session extension runs the same PRAGMA inside the pre-update hook.
Result<const ChangeCapture::Table*> ChangeCapture::table_named(std::string_view name) {
  if (const auto known = tables_.find(name); known != tables_.end()) return &known->second;
  TRY_ASSIGN(const bool is_index, shadow_tables_.is_index(name));
  Table table;
  table.is_captured = !is_index && passes_filter(name);
  std::vector<std::string> names;
  if (table.is_captured && !options_.row_ids_only) {
    constexpr int kVirtualGenerated = 2;
    TRY(HostStatement(connection_, "PRAGMA main.table_xinfo(" + name_in_quotes(name) + ")")
            .run({}, [&](sqlite3_stmt* row) {
              if (sqlite3_column_int(row, 6) == kVirtualGenerated) return true;
              names.push_back(text_at(row, 1));
              table.columns.push_back({.index = sqlite3_column_int(row, 0),
                                       .is_real = has_real_affinity(text_at(row, 2))});
              return true;
            }));
  }
  table.record = table_record(name, names);
  return &tables_.emplace(name, std::move(table)).first->second;
}

// SQLite announces sqlite3_blob_write() as a DELETE, although the row stays.
void ChangeCapture::on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                           sqlite3_int64 old_row_id, sqlite3_int64 new_row_id) {
  const std::string_view name = table;
  if (std::string_view(database) != "main" || name.starts_with("sqlite_")) return;
  RowChange change{.table = name, .old_row_id = old_row_id, .new_row_id = new_row_id};
  if (op != SQLITE_INSERT) change.op = op == SQLITE_UPDATE ? ChangeOp::update : ChangeOp::remove;
  const bool is_blob_write =
      sqlite3_preupdate_blobwrite(db) >= 0 && !LOCKSTEP_BUG(blob_write_is_delete);
  if (is_blob_write) {
    change.op = ChangeOp::update;
    change.new_row_id = old_row_id;
  }
  static_cast<ChangeCapture*>(self)->capture_row(change, is_blob_write);
}

void ChangeCapture::capture_row(const RowChange& change, bool is_blob_write) {
  // An extension's function may run several transactions within one SELECT.
  if (std::exchange(has_committed_, false)) buffer_.commit();
  // A timeout must not end the lookup, because the client's statement could still commit.
  const StepBudget budget = connection_.budget();
  connection_.budget().arm(false);
  const Result<const Table*> table = table_named(change.table);
  connection_.budget() = budget;
  if (!table) {
    failure_ = std::unexpected(table.error());
    return add_failed_row(change, kRowUnreadable);
  }
  if (!(*table)->is_captured) return;
  if (is_blob_write) return add_blob_write(change);
  row_.clear();
  begin_row_record(row_, change.op, change.old_row_id, change.new_row_id);
  add_row(change, **table,
          (change.op == ChangeOp::insert || append_values(**table, &sqlite3_preupdate_old)) &&
              (change.op == ChangeOp::remove || append_values(**table, &sqlite3_preupdate_new)));
}

// SQLite does not provide the new value. Consecutive writes to one row give one event.
void ChangeCapture::add_blob_write(const RowChange& change) {
  BlobWrite write{.table = std::string(change.table),
                  .row_id = change.old_row_id,
                  .buffer_bytes = buffer_.bytes()};
  if (write == last_blob_write_) return;
  add_failed_row(change, options_.row_ids_only ? "" : kBlobWritten);
  write.buffer_bytes = buffer_.bytes();
  last_blob_write_ = std::move(write);
}

// The copies that SQLite makes for the hook do not count against the request's memory limit.
bool ChangeCapture::append_values(const Table& table, ValueFn value_of) {
  const ArmedScope unmetered(connection_.meter(), false);
  return std::ranges::all_of(table.columns, [&](const CapturedColumn& column) {
    sqlite3_value* value = nullptr;
    return value_of(connection_.handle(), column.index, &value) == SQLITE_OK && value != nullptr &&
           append_value(value, column);
  });
}

bool ChangeCapture::append_value(sqlite3_value* value, const CapturedColumn& column) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_NULL) {
    append_change_value(row_, wire::Null{});
  } else if (type == SQLITE_FLOAT || (type == SQLITE_INTEGER && column.is_real)) {
    append_change_value(row_, sqlite3_value_double(value));
  } else if (type == SQLITE_INTEGER) {
    append_change_value(row_, std::int64_t{sqlite3_value_int64(value)});
  } else {
    const auto* const data = static_cast<const char*>(sqlite3_value_blob(value));
    const auto size = static_cast<std::size_t>(sqlite3_value_bytes(value));
    if (data == nullptr && size > 0) return false;
    const std::string_view bytes(data, size);
    append_change_value(row_, type == SQLITE_TEXT ? wire::Value(bytes) : wire::BlobBytes{bytes});
  }
  return row_.size() <= kEventBytesMax;
}

void ChangeCapture::add_row(const RowChange& change, const Table& table, bool has_values) {
  if (has_values)
    buffer_.add_row(table.record, row_);
  else
    add_failed_row(change, row_.size() > kEventBytesMax ? kRowTooLarge : kRowUnreadable);
  if (row_.capacity() > options_.part_bytes) std::string().swap(row_);
}

void ChangeCapture::add_failed_row(const RowChange& change, std::string_view error) {
  std::string row;
  begin_row_record(row, change.op, change.old_row_id, change.new_row_id);
  buffer_.add_row(table_record(change.table, {}, error), row);
}

}  // namespace lockstep::sql
