// How a write session serves a stream (sql/stream.h). The stream borrows the connection from its
// first statement until its transaction ends, and keeps it if it leaves TEMP objects there.
#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "sql/engine/write_session.h"
#include "sql/exec/own_tables.h"
#include "sql/statistics/samples.h"
#include "sql/stream/batched_statement.h"
#include "sql/stream/stream_statement.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

std::string shortage_in(const StatementResult& result) {
  const auto* const error = std::get_if<SqlError>(&result.outcome);
  const bool is_shortage =
      error != nullptr && (error->code == SQLITE_FULL || error->code == SQLITE_NOMEM);
  return is_shortage ? error->text : "";
}

constexpr char kTouchDatabase[] = "SELECT 1 FROM main.sqlite_schema LIMIT 1";
// What a statement costs besides its steps in SQLite's virtual machine, in the same unit.
constexpr std::uint64_t kStatementCost = 200;

ObservedStatement as_observed(std::string_view sql) {
  wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
  writer.statement(sql);
  return {.command = writer.take()};
}

// Covers everything that the client can learn from a statement on the writer.
std::uint64_t digest_on_writer(const StatementOutcome& outcome, bool in_transaction,
                               bool has_failure_digests) {
  RunningHash hash;
  hash.add(digest_of(outcome.result));
  hash.add(std::uint64_t{in_transaction ? 1U : 0U});
  // INSERT OR FAIL keeps the rows before the error, and their rowids.
  if (failed(outcome.result) && !has_failure_digests) return hash.value();
  hash.add(static_cast<std::uint64_t>(outcome.counters.last_insert_id));
  hash.add(static_cast<std::uint64_t>(outcome.counters.rows_affected));
  return hash.value();
}

// The digest of a failed statement has two forms, and the cluster version may have been raised
// since the statement first ran. The recorded digest can therefore have either form.
bool matches_on_writer(const ExecutedStatement& executed, bool in_transaction,
                       std::uint64_t recorded) {
  if (executed.digest == recorded) return true;
  const std::uint64_t to_other_form = digest_on_writer(executed.outcome, in_transaction, false) ^
                                      digest_on_writer(executed.outcome, in_transaction, true);
  return (executed.digest ^ to_other_form) == recorded;
}

}  // namespace

Status WriteSession::enter_stream(const StreamWork& work, const wire::Room& room) {
  const StreamState& state = work.repeat ? work.repeat->start : work.state;
  wire::Command settings;
  settings.stamp = work.stamp.now;
  settings.foreign_keys = state.foreign_keys ? state.foreign_keys : work.stamp.foreign_keys;
  can_keep_settings_ = can_keep_pragmas(state);
  TRY(prepare_for(settings, false, room, state.pragmas));
  runner_->take_changed_schema();  // leave_stream() asks only about the stream's own changes.
  deletion_.reset();
  if (KeyedAnswers::is_near_quota(context_.overlay.pages(), room.pages_max)) deletion_.emplace();
  concurrent_.reset();
  if (work.is_concurrent) concurrent_.emplace(RowChanges(*connection_));
  if (!LOCKSTEP_BUG(stream_counters_shared))
    set_counters(connection_->handle(), {.last_insert_id = state.counters.last_insert_id,
                                         .rows_affected = state.counters.rows_affected});
  // The transaction takes its lock at its first write, so this works after PRAGMA query_only too.
  if (work.repeat && work.repeat->begins) TRY(connection_->run(HostSql::begin_read));
  return {};
}

Result<std::optional<CommandResult>> WriteSession::find_stream_key(const std::string& command,
                                                                   std::uint64_t digest,
                                                                   const CommandResult* to_store) {
  TRY_ASSIGN(const wire::Command decoded, wire::decode_command(command));
  TRY_ASSIGN(auto known, keys_->find(decoded, digest));
  if (known || to_store == nullptr) return known;
  return keys_->refusal_for_room(decoded, context_.overlay.pages(), to_store,
                                 deletion_ && deletion_->frees_space());
}

Status WriteSession::repeat(const StreamWork& work, StreamProgress& progress, Batch& batch) {
  const TransactionRecord& record = work.repeat.value();
  const SampleBuffer::RepeatScope not_counted;
  if (work.is_observed && record.begins) progress.observed.push_back(as_observed("BEGIN"));
  progress.state = record.start;
  for (std::size_t i = 0; i < record.statements.size(); ++i) {
    const RecordedStatement& statement = record.statements[i];
    if (statement.is_read && work.reads_valid_at != LogIndex{}) {
      TRY_ASSIGN(const wire::Command read, wire::decode_command(statement.command.view()));
      TRY_ASSIGN(const bool is_unchanged, runner_->is_unchanged_since(read, work.reads_valid_at));
      if (is_unchanged && in_transaction()) {
        progress.cost += kStatementCost;
        continue;
      }
    }
    if (concurrent_) {
      concurrent_->changes.begin_statement({});
      concurrent_->overtaken.begin_statement(i);
    }
    wire::Stamp stamp = work.stamp;
    stamp.now = statement.stamp.now;
    stamp.seed = statement.stamp.seed;
    RequestRunner::StreamMode mode{.is_read_only = statement.is_read || work.is_read_only,
                                   .has_quoting_pragmas = work.has_quoting_pragmas,
                                   .has_failure_digests = work.has_failure_digests};
    if (!LOCKSTEP_BUG(repeat_draws_new_rowids)) mode.keys = statement.keys;
    TRY_ASSIGN(const ExecutedStatement executed,
               run_traced(statement.command, stamp, mode, work.is_observed && !statement.is_read,
                          progress, batch));
    const bool differs = statement.is_read
                             ? !matches_read(executed.outcome.result, statement.digest) &&
                                   !LOCKSTEP_BUG(upgrade_not_validated)
                             : !matches_on_writer(executed, in_transaction(), statement.digest) &&
                                   !LOCKSTEP_BUG(repeat_ignores_digests);
    // Otherwise the next statement would commit by itself.
    if (differs || (statement.is_read && !in_transaction())) progress.conflict = i;
    if (progress.conflict) progress.shortage = shortage_in(executed.outcome.result);
    note_concurrency(progress);
    if (progress.conflict) break;
  }
  return {};
}

// A scan of an overtaken table is blamed on the insert, because keeping the writer from the scan on
// would come too late.
void WriteSession::note_concurrency(StreamProgress& progress) const {
  if (!concurrent_) return;
  progress.rows = concurrent_->changes.rows();
  progress.is_overtaken = concurrent_->overtaken.conflict().has_value();
  if (progress.is_overtaken) progress.conflict = concurrent_->overtaken.conflict();
}

Status WriteSession::run_for_stream(const StreamStatement& statement, const StreamWork& work,
                                    StreamProgress& progress, Batch& batch) {
  if (concurrent_) concurrent_->changes.begin_statement(work.locked.rows);
  TRY_ASSIGN(ExecutedStatement executed,
             run_traced(statement.command, statement.stamp,
                        {.only_describes = work.only_describes,
                         .is_read_only = work.is_read_only,
                         .has_quoting_pragmas = work.has_quoting_pragmas,
                         .has_failure_digests = work.has_failure_digests},
                        work.is_observed && !work.only_describes, progress, batch));
  progress.executed.push_back(std::move(executed));
  note_concurrency(progress);
  if (concurrent_ && !progress.conflict && progress.cost < work.locked.cost_max &&
      progress.repeatable == Repeatable::freely)
    progress.locked_row = concurrent_->changes.locked_row();
  return {};
}

Result<ExecutedStatement> WriteSession::run_traced(const Blob& command, const wire::Stamp& stamp,
                                                   RequestRunner::StreamMode mode, bool is_observed,
                                                   StreamProgress& progress, Batch& batch) {
  constexpr std::size_t kStampBytes = 8;
  std::string stamped;
  stamped.reserve(command.size() + kStampBytes);
  stamped = command.view();
  wire::stamp_command(stamped, stamp);
  TRY_ASSIGN(const wire::Command decoded, wire::decode_command(stamped));
  batch.stamp = decoded.stamp;
  const bool was_open = in_transaction();
  StatementTrace trace;
  mode.trace = &trace;
  if (concurrent_) {
    mode.changes = &concurrent_->changes;
    mode.overtaken = &concurrent_->overtaken;
  }
  const std::uint64_t clock_reads = connection_->vfs().clock_reads();
  TRY_ASSIGN(StatementOutcome outcome, runner_->run_for_stream(decoded, mode, progress.state));
  batch.rolled_back = runner_->take_rolled_back() || batch.rolled_back;
  if (!in_transaction()) TRY(connection_->check_rolled_back());
  progress.cost += trace.cost + kStatementCost;
  // A rollback does not undo these two.
  const std::string_view sql = decoded.statements.front().sql;
  if (deletion_) deletion_->add(sql);
  const bool attaches = begins_with_word(sql, "attach") || begins_with_word(sql, "detach");
  progress.repeatable =
      std::max(progress.repeatable, attaches ? Repeatable::never : trace.repeatable);
  const auto* const error = std::get_if<SqlError>(&outcome.result.outcome);
  if (is_observed && (error == nullptr || is_constraint_error(*error))) {
    progress.observed.push_back({.command = std::move(stamped), .keys = trace.keys});
  } else if (is_observed && was_open && !in_transaction()) {
    progress.observed.push_back(as_observed("ROLLBACK"));
  }
  std::uint64_t digest = digest_on_writer(outcome, in_transaction(), mode.has_failure_digests);
  // A key or a time places the statement among the commits of others. A repeat keeps both, so the
  // changes up to here must not move behind a later commit that has changed the same rows.
  const bool has_key = concurrent_ && !trace.keys.empty() && concurrent_->changes.has_inserted() &&
                       !LOCKSTEP_BUG(changes_not_final_at_key);
  const bool reads_clock = connection_->vfs().clock_reads() != clock_reads;
  progress.reads_clock = progress.reads_clock || reads_clock;
  const bool has_time = concurrent_ && reads_clock && !LOCKSTEP_BUG(changes_not_final_at_time);
  if (has_key || has_time) digest ^= concurrent_->changes.hash();
  return ExecutedStatement{.outcome = std::move(outcome),
                           .digest = digest,
                           .keys = std::move(trace.keys),
                           .uses_stamp = reads_clock || connection_->has_drawn_random()};
}

Status WriteSession::note_schema_version(StreamProgress& progress) {
  // Within a transaction, only the authorizer knows of a new TEMP object.
  const bool may_have_objects =
      progress.state.has_connection || connection_->authorizer().changed_connection();
  if (may_have_objects && !LOCKSTEP_BUG(temp_schema_has_version)) return {};
  SchemaVersion version = 0;
  TRY(schema_cookie_->run({}, [&version](sqlite3_stmt* row) {
    version = static_cast<SchemaVersion>(sqlite3_column_int(row, 0));
    return false;
  }));
  TRY_ASSIGN(const bool is_applied, context_.overlay.is_applied_schema(version));
  if (is_applied || LOCKSTEP_BUG(uncommitted_schema_has_version)) progress.schema_version = version;
  return {};
}

Status WriteSession::roll_back() {
  if (in_transaction()) TRY(connection_->run(HostSql::rollback));
  runner_->forget_undone_schema();
  return connection_->check_rolled_back();
}

Status WriteSession::end_statements() {
  return connection_->authorizer().changed_connection() ? connection_->settings().use({})
                                                        : Status();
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
  if (needs_new_connection()) return connect(counters);
  set_counters(connection_->handle(), counters);
  // SQLite may have to load a changed schema again, which the stream's settings could prevent.
  const bool keeps_settings = !runner_->take_changed_schema() && can_keep_settings_ &&
                              connection_->authorizer().changed_settings().empty();
  return keeps_settings ? Status() : connection_->settings().use({});
}

// Without its exclusive lock, SQLite reads the size of the file and the schema cookie again.
Status WriteSession::set_aside(bool is_undone) {
  keys_->begin();
  runner_->forget_schema();
  TRY(connection_->exec("PRAGMA main.locking_mode=NORMAL"));
  TRY(connection_->exec(kTouchDatabase));
  // Another schema change could get the cookie of one that is undone.
  if (is_undone) TRY(connection_->exec("PRAGMA writable_schema=RESET"));
  // The change counter cannot be trusted to show that the cached pages are outdated.
  sqlite3_file_control(connection_->handle(), "main", SQLITE_FCNTL_RESET_CACHE, nullptr);
  sqlite3_db_release_memory(connection_->handle());
  return {};
}

Status WriteSession::take_back() {
  pages_max_.reset();
  TRY(connection_->exec("PRAGMA main.locking_mode=EXCLUSIVE"));
  return connection_->exec(kTouchDatabase);
}

Status WriteSession::remember(const wire::Command& command, std::uint64_t digest,
                              const CommandResult& result, Batch& batch) {
  batch.changed_keys = true;
  TRY(ignore_references_to_keys());
  TRY(make_key_table(true));
  return store_key(command, digest, result, true, batch);
}

}  // namespace lockstep::sql
