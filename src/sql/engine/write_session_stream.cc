// How a write session serves a stream (sql/stream.h). The stream borrows the connection from its
// first statement until its transaction ends, and keeps it if it leaves TEMP objects there.
#include <sqlite3.h>

#include <utility>

#include "base/bugs.h"
#include "sql/engine/write_session.h"
#include "sql/exec/own_tables.h"
#include "sql/stream/stream_statement.h"

namespace lockstep::sql {
namespace {

constexpr char kTouchDatabase[] = "SELECT 1 FROM main.sqlite_schema LIMIT 1";

}  // namespace

Status WriteSession::enter_stream(const wire::Command& command, const StreamWork& work,
                                  const wire::Room& room) {
  wire::Command settings;
  settings.stamp = command.stamp;
  settings.foreign_keys = work.state.foreign_keys ? work.state.foreign_keys : command.foreign_keys;
  TRY(prepare_for(settings, false, room));
  if (!LOCKSTEP_BUG(stream_counters_shared))
    set_counters(connection_->handle(), {.last_insert_id = work.state.counters.last_insert_id,
                                         .rows_affected = work.state.counters.rows_affected});
  // The transaction takes its lock at its first write, so this works after PRAGMA query_only too.
  if (work.upgrade) TRY(connection_->run(HostSql::begin_read));
  const TrustScope trust(connection_->authorizer(), Trust::alone);
  return apply_pragmas(*connection_, work.state);
}

Result<std::optional<CommandResult>> WriteSession::find_stream_key(const wire::Command& command,
                                                                   std::uint64_t digest) {
  return keys_->find(command, digest, context_.overlay.pages());
}

Result<bool> WriteSession::repeat_reads(std::span<const RecordedRead> reads, StreamState state) {
  for (const RecordedRead& read : reads) {
    TRY_ASSIGN(const wire::Command command, wire::decode_command(read.command));
    TRY_ASSIGN(const StatementOutcome outcome,
               runner_->run_for_stream(command, {.is_read_only = true}, state));
    if (digest_of(outcome.result) != read.digest && !LOCKSTEP_BUG(upgrade_not_validated))
      return false;
  }
  return true;
}

Result<StatementOutcome> WriteSession::run_for_stream(const wire::Command& command,
                                                      const StreamWork& work, StreamState& state,
                                                      Batch& batch) {
  batch.stamp = command.stamp;
  const RequestRunner::StreamMode mode{.only_describes = work.only_describes,
                                       .is_read_only = work.is_read_only};
  TRY_ASSIGN(StatementOutcome outcome, runner_->run_for_stream(command, mode, state));
  batch.rolled_back = runner_->take_rolled_back() || batch.rolled_back;
  if (!in_transaction()) TRY(connection_->check_rolled_back());
  return outcome;
}

Status WriteSession::roll_back() {
  if (in_transaction()) TRY(connection_->run(HostSql::rollback));
  runner_->forget_schema();
  return connection_->check_rolled_back();
}

Result<bool> WriteSession::has_private_objects() {
  if (!connection_->authorizer().changed_connection()) return false;
  if (sqlite3_db_name(connection_->handle(), 2) != nullptr) return true;
  TRY_ASSIGN(const std::string count,
             connection_->value_of("SELECT count(*) FROM temp.sqlite_schema"));
  return count != "0";
}

Status WriteSession::leave_stream(CounterState counters) {
  keys_->begin();
  if (connection_->authorizer().changed_connection()) return connect(counters);
  set_counters(connection_->handle(), counters);
  return {};
}

// Without its exclusive lock, SQLite reads the size of the file and the schema cookie again.
Status WriteSession::suspend() {
  keys_->begin();
  runner_->forget_schema();
  TRY(connection_->exec("PRAGMA main.locking_mode=NORMAL"));
  TRY(connection_->exec(kTouchDatabase));
  // The change counter cannot be trusted to show that the cached pages are outdated.
  sqlite3_file_control(connection_->handle(), "main", SQLITE_FCNTL_RESET_CACHE, nullptr);
  sqlite3_db_release_memory(connection_->handle());
  return {};
}

Status WriteSession::resume() {
  pages_max_.reset();
  TRY(connection_->exec("PRAGMA main.locking_mode=EXCLUSIVE"));
  return connection_->exec(kTouchDatabase);
}

Status WriteSession::remember(const wire::Command& command, std::uint64_t digest,
                              const CommandResult& result, Batch& batch) {
  batch.changed_keys = true;
  TRY(ignore_references_to_keys());
  if (!keys_->has_table()) {
    TRY(keys_->make_table());
    runner_->forget_schema();
  }
  TRY(begin());
  TRY_ASSIGN(const std::int64_t row, keys_->remember(command, digest, batch.at, result));
  batch.key_rows.push_back(row);
  return commit();
}

}  // namespace lockstep::sql
