// VectorGuard runs a client's statement under the cluster setting check_vectors. SQLite's
// pre-update hook cannot fail a statement, so vectors::WriteCheck judges the rows after it, and the
// statement must still be undoable then. Executor's worker only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/exec/connection.h"
#include "sql/exec/statement.h"
#include "sql/vectors/write_check.h"
#include "wire/command.h"

namespace lockstep::sql {

// A failure means that the connection must be closed, as for RequestRunner.
class VectorGuard {
 public:
  // How a statement has ended. The text is empty if it has succeeded.
  struct Ending {
    int code;
    std::string error;
  };

  // `connection` outlives it.
  explicit VectorGuard(Connection& connection) : connection_(connection) {}

  void forget_schema() { check_.reset(); }
  // Whether the statement needs the calls below, in their order.
  Result<bool> applies_to(const wire::Command& command, const Statement& statement);

  // Opens a transaction if there is none, so that the statement does not commit by itself.
  Status begin();
  // Call these around the statement's steps.
  void watch();
  void unwatch();
  // Call this after the statement was released. Returns its error if it wrote a wrong vector. It is
  // then undone if begin() opened its transaction, or if `has_savepoint` says that it ran after
  // HostSql::save_statement. Otherwise the caller must roll the transaction back.
  Result<Ending> end(Ending ending, bool has_savepoint);

 private:
  static void on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                     sqlite3_int64 old_rowid, sqlite3_int64 new_rowid);
  vectors::Searched<void> check_rows();
  Result<Ending> end_own_transaction(Ending ending);
  void restore_counters(std::int64_t last_insert_id, std::int64_t undone_rows);

  Connection& connection_;
  std::optional<vectors::WriteCheck> check_;  // nullopt: the schema has not been read.
  // Of the running statement.
  RowHook usual_hook_;
  bool owns_transaction_ = false;
  std::int64_t last_insert_id_before_ = 0;
  std::int64_t changes_before_ = 0;
};

}  // namespace lockstep::sql
