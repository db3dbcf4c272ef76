#include "sql/engine/reader.h"

#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/no_memory.h"
#include "sql/backup/backup.h"
#include "sql/exec/request_runner.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"
#include "wire/cluster_stamp.h"

namespace lockstep::sql {
namespace {

// They would read another state than those before them.
constexpr char kTransactionEnded[] =
    "not run: an earlier statement failed and ended the transaction";
// What would hold more bytes than this is an error instead. (What has a stream never does.)
constexpr std::size_t kReadBytesMax = 256u << 20;

// From so many bytes on, its errors are cut to so many.
constexpr std::size_t kWholeErrorsBytes = 1u << 20;
constexpr std::size_t kCutErrorBytes = 4u << 10;

// A read in the short pool ends when its results reach this size.
constexpr std::uint64_t kTrialBytesMax = 256u << 10;

// Of its texts and blobs, which SQLite need not hold: zeros, and one value in many columns.
std::uint64_t length_of_row(sqlite3_stmt* statement) {
  std::uint64_t bytes = 0;
  for (int i = sqlite3_column_count(statement); i-- > 0;) {
    const int type = sqlite3_column_type(statement, i);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
      bytes += static_cast<std::uint64_t>(sqlite3_column_bytes(statement, i));
  }
  return bytes;
}

// A read may answer that the machine has no memory; an entry, which all must answer alike, may not.
std::optional<std::size_t> try_to_append_row(sqlite3_stmt* statement, Rows& rows) {
  std::optional<std::size_t> bytes;
  if (!if_there_is_memory([&] { bytes = append_row(statement, rows); })) return std::nullopt;
  return bytes;
}

StatementResult read_error(std::string text, int code = 0) {
  return {.outcome = SqlError{.text = std::move(text), .rows_wanted = true, .code = code}};
}

std::unexpected<Error> not_short() {
  return fail(Errc::not_short, "not short");
}

bool asks_for_restart(const Error& error) {
  return error.code == Errc::not_short || error.code == Errc::preempted;
}

CommandResult all_timed_out(const wire::Command& command) {
  CommandResult result;
  for (const wire::Statement& each : command.statements)
    if (!each.sql.empty()) result.statements.push_back(read_error(kQueryTimeout));
  return result;
}

// What cannot tell whether it is in a transaction, nor begin or end one.
bool is_single_select(const wire::Command& command) {
  if (command.kind == wire::CommandKind::backup || command.statements.size() != 1) return false;
  const std::string_view sql = command.statements.front().sql;
  return begins_with_word(sql, "select") && sql.find(';') >= sql.size() - 1;
}

// The time in which interrupt() means this query.
class QueryScope {
 public:
  QueryScope(Interruption& interruption, Duration timeout, Demand* demand)
      : interruption_(interruption) {
    interruption_.begin(timeout, demand);
  }
  ~QueryScope() { interruption_.end(); }
  QueryScope(const QueryScope&) = delete;
  QueryScope& operator=(const QueryScope&) = delete;

 private:
  Interruption& interruption_;
};

}  // namespace

Result<std::unique_ptr<ConnectionReader>> ConnectionReader::open(DatabaseFiles& files,
                                                                 const DatabaseOptions& options) {
  TRY_ASSIGN(auto connection, Connection::open(files, options, Role::reader));
  // Loads the schema now, so that the first query does not pay for it.
  TRY(connection->value_of("SELECT count(*) FROM sqlite_schema"));
  return std::unique_ptr<ConnectionReader>(new ConnectionReader(std::move(connection), options));
}

Result<CommandResult> ConnectionReader::query(std::string_view bytes, const Asker& asker) {
  if (Status renewed = renew_connection(); !renewed)
    return unless_fatal(std::move(renewed).error());
  return run(bytes, asker);
}

Result<CommandResult> ConnectionReader::run(std::string_view bytes, const Asker& asker) {
  const auto command = wire::decode_command(bytes);
  if (!command) return CommandResult{.statements = {}, .error = "malformed command"};
  if (asker.stream_read != nullptr) {
    const QueryScope scope(interruption_, Duration::zero(), asker.demand);
    return run_for_stream(*command, asker);
  }
  if (auto refusal = refused_whole(*command)) return whole_error(std::move(*refusal));
  if (asker.trial_steps > 0 && command->kind == wire::CommandKind::backup) return not_short();
  if (const Status restored = restore_settings(); !restored) return unless_fatal(restored.error());
  const QueryScope scope(interruption_, command->db_timeout, asker.demand);
  const bool shares = in_row_ && is_single_select(*command);
  const bool foreign_keys = command->foreign_keys.value_or(connection_->foreign_keys());
  if (!shares || foreign_keys != connection_->foreign_keys()) {
    TRY(end_transaction());
    TRY(connection_->use_foreign_keys(foreign_keys));
  }
  connection_->enter(*command);
  limit(command->db_timeout, asker);
  const MeterScope meter(connection_->meter());
  if (command->transaction && !connection_->in_transaction()) {
    const Status begun = connection_->run(HostSql::begin_read);
    if (!begun) return unless_fatal(begun.error());
  }
  Found found{.asker = asker, .share = {memory_.get(), asker.trial_steps > 0}};
  found.origin = {.cluster = wire::stamped_cluster(bytes), .foreign_keys = command->foreign_keys};
  if (asker.stream != nullptr) asker.stream->begin();
  connection_->meter().draw_on(&found.share);
  const Status done = read_statements(*command, found);
  connection_->meter().draw_on(nullptr);
  if (!shares) TRY(end_transaction());
  // Work that nothing interrupts, such as expanding views, can use up the whole timeout in the
  // short pool. A restart would only do that work again.
  if (!done && asks_for_restart(done.error()) && interruption_.is_late()) {
    if (asker.stream != nullptr) asker.stream->begin();
    return all_timed_out(*command);
  }
  TRY(done);
  return std::move(found.result);
}

void ConnectionReader::limit(Duration timeout, const Asker& asker) {
  connection_->limit_read(timeout);
  StepBudget& budget = connection_->budget();
  if (asker.trial_steps > 0)
    budget.start(std::min(budget.left(), asker.trial_steps), budget.granularity());
}

Status ConnectionReader::end_row() {
  in_row_ = false;
  return end_transaction();
}

Status ConnectionReader::end_transaction() {
  connection_->schema_pin().release();
  return connection_->in_transaction() ? connection_->run(HostSql::rollback) : Status();
}

// Undoes the PRAGMAs of the previous request.
Status ConnectionReader::restore_settings() {
  if (connection_->settings().are_default()) return {};
  TRY(end_transaction());
  return connection_->settings().use({});
}

Status ConnectionReader::read_statements(const wire::Command& command, Found& found) {
  const TrustScope trust(connection_->authorizer(), Trust::reader);
  for (const auto& text : command.statements) {
    if (text.sql.empty()) continue;
    // Those after an interrupted statement are not run.
    if (interruption_.asked()) {
      found.result.statements.push_back(read_error(kReadInterrupted));
      continue;
    }
    if (command.transaction && !connection_->in_transaction()) {
      found.result.statements.push_back(read_error(kTransactionEnded));
      continue;
    }
    const bool is_backup = command.kind == wire::CommandKind::backup;
    // The pin of the last statement stays, so that the queries of a row share its transaction.
    if (&text != &command.statements.front() && !command.transaction)
      connection_->schema_pin().release();
    TRY_ASSIGN(StatementResult && one, is_backup ? back_up(text, found) : read_text(text, found));
    // Without a word, too: see Connection::is_fatal().
    if (command.transaction && !connection_->in_transaction() && connection_->is_fatal(SQLITE_OK))
      return std::unexpected(connection_->failure());
    const bool is_over = connection_->budget().spent() || found.share.was_short();
    if (found.asker.trial_steps > 0 && is_over) return not_short();
    if (found.ended) return {};
    // Without a stream all of them are held, and one may be as long as a name in the schema.
    auto* const error = std::get_if<SqlError>(&one.outcome);
    if (error != nullptr && found.asker.stream == nullptr && found.bytes >= kWholeErrorsBytes)
      error->text = error->text.substr(0, kCutErrorBytes);
    const std::size_t bytes = sizeof(StatementResult) + bytes_of_texts(one);
    found.result.statements.push_back(std::move(one));
    TRY(count(bytes, nullptr, found));
    if (found.ended) return {};
  }
  return {};
}

// `rows`: of the statement under way; null: none is.
Status ConnectionReader::count(std::uint64_t bytes, Rows* rows, Found& found) {
  found.bytes += bytes;
  // A statement of a stream gives only rows that are sent at once.
  const bool holds_all = found.asker.stream_read != nullptr && !found.sends;
  if (found.asker.stream == nullptr || found.bytes < (holds_all ? whole_bytes_ : part_bytes_))
    return {};
  return give(rows, found);
}

Status ConnectionReader::give(Rows* rows, Found& found) {
  found.given += std::exchange(found.bytes, 0);
  const std::uint64_t size = std::max(found.given, found.asker.stream->kept_bytes());
  if (found.asker.trial_steps > 0 && size >= std::min(whole_bytes_, kTrialBytesMax))
    return not_short();
  if (!found.sends && size >= whole_bytes_) {
    found.sends = true;
    if (!interruption_.keep()) return fail(Errc::preempted, "the read was put off");
  }
  // Who has no time left does not begin to wait for the client.
  if (interruption_.asked()) return {};
  const StreamRead* const read = found.asker.stream_read;
  if (read != nullptr && read->snapshot != nullptr && !LOCKSTEP_BUG(streamed_digest_incomplete))
    found.given_rows.add(*rows);
  auto& statements = found.result.statements;
  if (rows != nullptr) statements.push_back({.outcome = std::move(*rows), .time = {}});
  interruption_.wait(found.sends);
  found.ended = !found.asker.stream->take(found.result, rows != nullptr, found.sends);
  interruption_.wait(false);
  if (rows != nullptr) {
    *rows = std::get<Rows>(std::move(statements.back().outcome));
    rows->cells.clear();
  }
  statements.clear();
  return {};
}

// What the machine failed to do is no answer; what the statement got wrong is one.
Result<StatementResult> ConnectionReader::failed_read(int code, Found& found) {
  if (connection_->is_fatal(code)) return std::unexpected(connection_->failure());
  if (found.share.has_failed_trial()) return not_short();
  const bool ended = code == SQLITE_INTERRUPT || connection_->was_interrupted();
  if (ended && interruption_.asked()) return read_error(kReadInterrupted, SQLITE_INTERRUPT);
  if (ended && interruption_.is_put_off()) return fail(Errc::preempted, "the read was put off");
  if (code == SQLITE_NOMEM && found.share.was_short()) {
    if (!found.sends) return fail(Errc::out_of_service, kNoShare);
    return read_error(kNoShare);
  }
  if (ended) return read_error(kQueryTimeout);
  // An extension's function may pass on only the text of SQLite's refusal.
  const std::string_view message = sqlite3_errmsg(connection_->handle());
  found.tried_to_write = (code & 0xff) == SQLITE_READONLY ||
                         message == sqlite3_errstr(SQLITE_READONLY) ||
                         connection_->authorizer().refused_change();
  if (found.tried_to_write) return read_error(std::string(kChangeInRead));
  if (code == SQLITE_NOMEM && !connection_->meter().ran_out_of_stack())
    return read_error(sqlite3_errstr(code), code);
  return read_error(error_text(*connection_, code), code);
}

Result<StatementResult> ConnectionReader::read_text(const wire::Statement& text, Found& found) {
  if (auto bad_name = check_names(text.parameters)) return read_error(std::move(*bad_name));
  Preparer preparer(*connection_, &cache_, text.sql);
  Statement statement;
  std::size_t start = 0;
  // Only the last statement of a text is run (contract 3.5); those before must be well-formed.
  while (!preparer.at_end()) {
    const int code = preparer.next(statement);
    if (code != SQLITE_OK) return failed_read(code, found);
    if (statement.get() == nullptr) continue;
    std::size_t used = 0;
    const std::size_t counted = text.parameters.size() - std::min(start, text.parameters.size());
    if (auto error =
            bind_parameters(*connection_, statement.get(), text.parameters, start, counted, used))
      return read_error(std::move(*error));
    start += used;
  }
  if (statement.get() == nullptr) return StatementResult{};
  // Beside an active statement, VACUUM would fail with another error than other writes.
  if (!statement.is_read_only()) connection_->schema_pin().release();
  return read_rows(statement, found);
}

// Beside SQLite's copy there is ours, and that of whoever renders them.
bool ConnectionReader::covers_columns(const Rows& rows, Found& found) {
  found.of_columns = 2 * rows.columns.bytes();
  return found.share.covers(connection_->meter().held() + found.of_columns);
}

Result<StatementResult> ConnectionReader::read_rows(Statement& statement, Found& found) {
  if (connection_->budget().spent() || interruption_.is_late()) return read_error(kQueryTimeout);
  if (connection_->was_interrupted()) return failed_read(SQLITE_INTERRUPT, found);
  std::optional<Rows> rows;
  std::size_t row_overhead = 0;
  connection_->budget().arm(true);
  const ArmedScope metered(connection_->meter(), true);
  int code = SQLITE_ROW;
  while (!found.ended && found.bytes <= kReadBytesMax && (code = statement.step()) == SQLITE_ROW) {
    if (connection_->was_interrupted()) break;
    if (!rows) {
      rows = statement.no_rows();
      row_overhead = rows->columns.bytes_of_names();
      if (!covers_columns(*rows, found)) {
        code = SQLITE_NOMEM;
        break;
      }
    }
    const std::uint64_t length = length_of_row(statement.get());
    if (length > kReadBytesMax) break;
    const auto row_bytes =
        found.share.covers(length) ? try_to_append_row(statement.get(), *rows) : std::nullopt;
    // Of a value that gets no memory SQLite makes a NULL, and says so only at the next step.
    if (!row_bytes || *row_bytes < length) {
      code = SQLITE_NOMEM;
      break;
    }
    if (const Status counted = count(*row_bytes + row_overhead, &*rows, found); !counted) {
      connection_->budget().arm(false);
      return std::unexpected(counted.error());
    }
  }
  connection_->budget().arm(false);
  if (found.ended) return StatementResult{};
  // An extension that ignores an interrupt would return wrong rows.
  if (connection_->was_interrupted()) return failed_read(code, found);
  if (code == SQLITE_ROW) return read_error("result too large", SQLITE_TOOBIG);
  if (code != SQLITE_DONE) return failed_read(code, found);
  if (!rows) {
    rows = statement.no_rows();
    if (!covers_columns(*rows, found)) return failed_read(SQLITE_NOMEM, found);
  }
  if (rows->columns.empty()) return StatementResult{};
  return StatementResult{.outcome = std::move(*rows), .time = {}};
}

Result<StatementResult> ConnectionReader::back_up(const wire::Statement& form, Found& found) {
  Rows rows{.columns = {{.name = "piece", .type = "blob"}}};
  Status counted;
  const BackupEnd end = write_backup(*connection_, form, found.origin, [&](std::string piece) {
    if (interruption_.must_end()) return false;
    const std::size_t bytes = piece.size();
    rows.cells.emplace_back(Bytes{std::move(piece)});
    counted = count(bytes, &rows, found);
    return counted && !found.ended && found.bytes <= kReadBytesMax;
  });
  TRY(counted);
  if (found.ended) return StatementResult{};
  if (!end.error.empty()) return read_error(end.error);
  if (found.bytes > kReadBytesMax) return read_error("result too large");
  if (end.code != SQLITE_OK) return failed_read(end.code, found);
  return StatementResult{.outcome = std::move(rows), .time = {}};
}

Result<bool> ConnectionReader::is_read_only(std::string_view bytes, const Asker& asker) {
  if (!renew_connection()) return false;
  const auto command = wire::decode_command(bytes);
  if (!command) return false;
  // Refused by whoever runs it: a reader does that without a log entry.
  if (refused_whole(*command)) return true;
  // Some PRAGMAs act as they are prepared, and otherwise in a transaction.
  if (!end_transaction() || !restore_settings()) return false;
  const QueryScope scope(interruption_, Duration::zero(), asker.demand);
  const MeterScope meter(connection_->meter());
  limit(command->db_timeout, asker);
  const TrustScope trust(connection_->authorizer(), Trust::reader);
  ReadShare share(memory_.get(), asker.trial_steps > 0);
  connection_->meter().draw_on(&share);
  const bool only_reads = std::ranges::all_of(command->statements, [&](const auto& text) {
    const bool is_first = &text == &command->statements.front();
    return (is_first || !must_end(asker)) && text_is_read_only(text.sql);
  });
  connection_->meter().draw_on(nullptr);
  connection_->schema_pin().release();
  if (only_reads) return true;
  // What was not looked at to its end must not go the way of a write.
  if (interruption_.is_put_off()) return fail(Errc::preempted, "the read was put off");
  if (asker.trial_steps > 0 && (connection_->budget().spent() || share.was_short()))
    return not_short();
  if (share.was_short()) return fail(Errc::out_of_service, kNoShare);
  if (interruption_.asked())
    return fail(Errc::out_of_service, "the request was interrupted; nothing was done");
  return false;
}

bool ConnectionReader::must_end(const Asker& asker) {
  return interruption_.must_end() || (asker.trial_steps > 0 && connection_->budget().spent());
}

bool ConnectionReader::text_is_read_only(std::string_view sql) {
  Preparer preparer(*connection_, &cache_, sql);
  while (!preparer.at_end()) {
    Statement statement;
    if (preparer.next(statement) != SQLITE_OK) return false;
    if (statement.get() == nullptr) continue;
    if (!statement.is_read_only() && !statement.is_explain()) return false;
    // For SQLite, DROP TRIGGER IF EXISTS only reads while there is no such trigger. There may be
    // one by the time it runs.
    if (is_writing_word(statement.word())) return false;
  }
  return true;
}

}  // namespace lockstep::sql
