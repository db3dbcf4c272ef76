// ChangeCapture records in a ChangeBuffer what the clients' statements change on one connection of
// the executor. Rows come from SQLite's pre-update hook. Schema changes, and the rows of CREATE
// TABLE AS, which the hook misses, are added when their statement has ended.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/changes/capture_options.h"
#include "sql/changes/change_buffer.h"
#include "sql/changes/change_format.h"
#include "sql/changes/host_statement.h"
#include "sql/changes/shadow_tables.h"
#include "sql/exec/request_runner.h"

namespace lockstep::sql {

class ChangeCapture final : public StatementObserver {
 public:
  // The connection outlives this object, and the rest outlives the connection.
  ChangeCapture(Connection& connection, const CaptureOptions& options, ChangeBuffer& buffer);
  ~ChangeCapture() override;
  ChangeCapture(const ChangeCapture&) = delete;
  ChangeCapture& operator=(const ChangeCapture&) = delete;

  // Call this once, before any statement of a client is prepared.
  Status install();
  Status before_statement(const Statement& statement) override;
  Status after_statement() override;
  void forget_schema() override;
  // The pre-update hook that install() sets, with this object as `self`.
  static void on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                     sqlite3_int64 old_row_id, sqlite3_int64 new_row_id);

 private:
  struct CapturedColumn {
    int index = 0;
    bool is_real = false;  // SQLite stores the whole numbers of a REAL column as integers.
  };
  struct Table {
    bool is_captured = false;
    std::string record;
    std::vector<CapturedColumn> columns;
  };
  struct SchemaStatement {
    std::string word;
    std::string sql;
    std::string table;
    std::int64_t version = 0;      // PRAGMA schema_version before it ran.
    std::int64_t last_rowid = 0;   // Of sqlite_schema, likewise.
    std::int64_t table_rowid = 0;  // Of `table` in sqlite_schema, if it may be renamed.
  };
  struct RowChange {
    ChangeOp op = ChangeOp::insert;
    std::string_view table;
    std::int64_t old_row_id = 0;
    std::int64_t new_row_id = 0;
  };
  struct BlobWrite {
    std::string table;
    std::int64_t row_id = 0;
    std::uint64_t buffer_bytes = 0;  // With its event.
    friend bool operator==(const BlobWrite&, const BlobWrite&) = default;
  };
  // Stores the value of a column in its last argument, and returns SQLite's code.
  using ValueFn = int (*)(sqlite3*, int, sqlite3_value**);

  static int on_commit(void* self);
  void capture_row(const RowChange& change, bool is_blob_write);
  void add_blob_write(const RowChange& change);
  bool append_values(const Table& table, ValueFn value_of);
  bool append_value(sqlite3_value* value, const CapturedColumn& column);
  void add_row(const RowChange& change, const Table& table, bool has_values);
  void add_failed_row(const RowChange& change, std::string_view error);
  Result<const Table*> table_named(std::string_view name);
  [[nodiscard]] bool passes_filter(std::string_view table) const;
  Status join_transaction();
  Result<std::int64_t> integer_of(const char* sql);
  Result<std::int64_t> schema_version();
  Status capture_schema_change_by_function();
  Result<std::int64_t> schema_rowid_of(std::string_view table);
  Result<std::string> new_name_after(const SchemaStatement& statement);
  Status capture_schema_change(const SchemaStatement& statement);
  Status capture_creation(std::int64_t last_rowid);
  Status capture_all_rows(const std::string& name);
  void add_schema_event(std::string_view table, std::string_view sql,
                        std::string_view new_table = {});

  Connection& connection_;
  const CaptureOptions& options_;
  ChangeBuffer& buffer_;
  HostStatement join_;
  HostStatement schema_version_;
  ShadowTables shadow_tables_;
  std::map<std::string, Table, std::less<>> tables_;  // Until the schema may have changed.
  std::string row_;                                   // The record being built.
  // Of the running statement.
  std::optional<SchemaStatement> schema_statement_;
  std::optional<std::int64_t> version_before_functions_;  // Set only with extensions.
  std::optional<BlobWrite> last_blob_write_;
  bool has_committed_ = false;
  Status failure_;
};

}  // namespace lockstep::sql
