#include "sql/exec/vector_guard.h"

#include <sqlite3.h>

#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "sql/exec/counters.h"
#include "sql/extensions.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

// A load brings its rows back as they were stored.
Result<bool> VectorGuard::applies_to(const wire::Command& command, const Statement& statement) {
  const bool is_load =
      command.kind == wire::CommandKind::load || command.kind == wire::CommandKind::stage;
  if (!command.check_vectors || is_load || statement.is_read_only() || statement.is_explain() ||
      !is_row_word(statement.word()))
    return false;
  if (!check_) {
    const TrustScope trust(connection_.authorizer(), Trust::host);
    auto read = vectors::WriteCheck::of_schema(connection_.handle());
    if (!read && connection_.is_fatal(read.error().code))
      return std::unexpected(connection_.failure());
    if (!read) return fail(Errc::invalid, "cannot read the vector indexes: " + read.error().text);
    check_.emplace(std::move(*read));
  }
  // TEMP triggers and the functions of extensions can write any table.
  const bool has_unknown_writers =
      connection_.authorizer().changed_connection() || !registered_extensions().names.empty();
  return check_->has_indexes() &&
         (has_unknown_writers || check_->may_be_written_by(sqlite3_sql(statement.get())));
}

Status VectorGuard::begin() {
  last_insert_id_before_ = counters_of(connection_.handle()).last_insert_id;
  changes_before_ = sqlite3_total_changes64(connection_.handle());
  owns_transaction_ = !connection_.in_transaction();
  return owns_transaction_ ? connection_.run(HostSql::begin_read) : Status();
}

void VectorGuard::watch() {
  usual_hook_ = connection_.replace_row_hook({&on_row, this});
}

void VectorGuard::unwatch() {
  connection_.replace_row_hook(usual_hook_);
}

// The copies that SQLite makes for the hook do not count against the request's memory limit.
void VectorGuard::on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                         sqlite3_int64 old_rowid, sqlite3_int64 new_rowid) {
  auto& guard = *static_cast<VectorGuard*>(self);
  if (const RowHook& usual = guard.usual_hook_; usual.call != nullptr)
    usual.call(usual.context, db, op, database, table, old_rowid, new_rowid);
  if (op == SQLITE_DELETE || std::string_view(database) != "main") return;
  const ArmedScope unmetered(guard.connection_.meter(), false);
  const TrustScope trust(guard.connection_.authorizer(), Trust::host);
  guard.check_.value().note_row(op == SQLITE_UPDATE, table, old_rowid, new_rowid);
}

vectors::Searched<void> VectorGuard::check_rows() {
  vectors::WriteCheck& check = check_.value();
  if (!connection_.in_transaction()) {
    check.forget_noted_rows();
    return {};
  }
  const TrustScope trust(connection_.authorizer(), Trust::host);
  connection_.budget().arm(true);
  auto checked = check.check_noted_rows();
  connection_.budget().arm(false);
  return checked;
}

// A statement that has failed is checked too, because OR FAIL keeps its earlier rows.
Result<VectorGuard::Ending> VectorGuard::end(Ending ending, bool has_savepoint) {
  const auto checked = check_rows();
  if (checked) {
    if (owns_transaction_) return end_own_transaction(std::move(ending));
    return ending;
  }
  const int code = checked.error().code;
  if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
  if (connection_.in_transaction() && owns_transaction_) TRY(connection_.run(HostSql::rollback));
  if (connection_.in_transaction() && has_savepoint && !LOCKSTEP_BUG(refused_vector_kept))
    TRY(connection_.run(HostSql::rollback_statement));
  restore_counters(last_insert_id_before_,
                   sqlite3_total_changes64(connection_.handle()) - changes_before_);
  return Ending{code, code == SQLITE_INTERRUPT ? "execute timeout" : checked.error().text};
}

// Does what SQLite does at the end of a statement in autocommit mode, where only FAIL keeps rows
// after an error. Within a transaction, a wrong type in a STRICT table and a foreign key can leave
// the statement's changes behind, and FAIL applies to neither. For any other constraint, SQLite has
// undone what it must.
// The counts of changes omit the rows that a trigger's failed statement has kept.
Result<VectorGuard::Ending> VectorGuard::end_own_transaction(Ending ending) {
  if (!connection_.in_transaction()) return ending;
  sqlite3* const db = connection_.handle();
  const bool may_keep_rows = (ending.code & 0xff) == SQLITE_CONSTRAINT &&
                             ending.code != SQLITE_CONSTRAINT_DATATYPE &&
                             (ending.code != SQLITE_CONSTRAINT_FOREIGNKEY ||
                              LOCKSTEP_BUG(vector_check_keeps_failed_delete)) &&
                             !(LOCKSTEP_BUG(vector_check_drops_kept_rows) &&
                               sqlite3_total_changes64(db) == changes_before_);
  if (ending.error.empty() || may_keep_rows) {
    const std::int64_t own_changes = sqlite3_changes64(db);
    TRY_ASSIGN(std::optional<std::string> error, connection_.try_run(HostSql::commit));
    if (!error) return ending;
    ending = {sqlite3_extended_errcode(db), std::move(*error)};
    // If a statement fails at its own commit, total_changes() keeps the rows of its triggers.
    restore_counters(counters_of(db).last_insert_id, own_changes);
  }
  if (connection_.in_transaction()) TRY(connection_.run(HostSql::rollback));
  return ending;
}

// SQLite has counted the rows of a statement that is undone only afterwards.
void VectorGuard::restore_counters(std::int64_t last_insert_id, std::int64_t undone_rows) {
  connection_.discount_changes(undone_rows);
  set_counters(connection_.handle(), {.last_insert_id = last_insert_id, .rows_affected = 0});
}

}  // namespace lockstep::sql
