// Executor's statements: each prepared, run, and taken back where it went too far.
#include "sql/exec/executor.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bugs.h"
#include "base/hash.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr char kForeignKeysInTransaction[] =
    "PRAGMA foreign_keys cannot be changed inside a transaction";

constexpr char kSchemaTooLong[] = "the schema would have more than 4194304 bytes of text";
static_assert(Connection::kSchemaBytesMax == 4'194'304);

std::uint64_t text_bytes_of(const Statement& statement) {
  return std::strlen(sqlite3_sql(statement.get()));
}

// False if it may change the schema, or how statements are planned.
bool keeps_schema(std::string_view word) {
  static constexpr std::string_view kWords[] = {"select", "insert", "update",  "delete",
                                                "with",   "values", "replace", "explain"};
  return std::ranges::find(kWords, word) != std::end(kWords);
}

// True if what it does or shows follows the schema in memory: its order, or, for PRAGMA optimize,
// which tables this connection happened to look at.
bool follows_schema_order(std::string_view word) {
  return word == "analyze" || word == "reindex" || word == "pragma";
}

// True if it can do with a schema to which something was added since it was read. So a dump, a
// thousand tables and their rows in one request, does not have it read a thousand times.
bool spares_renewal(std::string_view word) {
  return word == "create" || word == "insert";
}

// True if the statement's answer is rows: what it returns, not what it changed.
bool answers_rows(const wire::Command& command, const Statement& statement) {
  if (statement.is_explain() && !command.no_parse) return true;
  if (statement.is_read_only()) return command.kind == wire::CommandKind::request;
  // ALTER has the columns of a query of its own, and no rows.
  const bool asks_itself = statement.word() == "pragma" || statement.word() == "alter";
  const bool returning = sqlite3_column_count(statement.get()) > 0 && !asks_itself;
  return returning && !command.no_parse;
}

}  // namespace

std::string Executor::timeout_text(bool read) const {
  return read ? "query timeout" : "execute timeout";
}

Result<Executor::Outcome> Executor::run_text(const wire::Command& command,
                                             const wire::Statement& text, bool last) {
  Outcome outcome;
  if (auto bad_name = check_names(text.parameters))
    return Outcome{.result = error_result(std::move(*bad_name), false)};
  // What runs alone may be forbidden in a batch, and is counted as prepared afresh.
  Preparer preparer(connection_, batched() ? &cache_ : nullptr, text.sql);
  std::size_t start = 0;
  while (!preparer.at_end()) {
    Statement statement;
    ++statements_;
    const std::string_view word = preparer.next_word();
    if (follows_schema_order(word) || (schema_due_ && !spares_renewal(word))) {
      if (outgrew_batch()) return Outcome{.end = End::needs_alone};
      if (connection_.budget().spent())
        return Outcome{.result = error_result(timeout_text(false), false)};
      TRY_ASSIGN(const std::optional<Outcome> unflushed, renew_schema());
      if (unflushed) return *unflushed;
    }
    const int code = preparer.next(statement);
    if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
    // Now: SQLite forgets it with the next thing it is asked.
    std::string error = code == SQLITE_OK ? "" : prepare_error(code);
    if (outgrew_batch() || needs_alone(code)) return Outcome{.end = End::needs_alone};
    if (code != SQLITE_OK) return Outcome{.result = error_result(std::move(error), false)};
    if (statement.get() == nullptr) continue;
    if (statement.word() == "vacuum" && batched()) return Outcome{.end = End::needs_alone};
    if (outgrows_schema(statement)) return Outcome{.result = error_result(kSchemaTooLong, false)};
    const bool ends = last && preparer.at_end();
    if (!ends && divides_batch(command, statement)) return Outcome{.end = End::needs_alone};
    std::size_t used = 0;
    if (auto unbound = bind_parameters(connection_, statement.get(), text.parameters, start,
                                       text.parameters.size(), used))
      return Outcome{.result = error_result(std::move(*unbound), false)};
    start += used;
    TRY_ASSIGN(outcome, run_statement(command, std::move(statement)));
    const auto foreign_keys = connection_.authorizer().foreign_keys_asked();
    ends_with_foreign_keys_ = foreign_keys.has_value();
    if (outcome.end != End::done || failed(outcome.result)) return outcome;
    if (foreign_keys && *foreign_keys != connection_.foreign_keys_now())
      return Outcome{.result = error_result(kForeignKeysInTransaction, false)};
  }
  return outcome;
}

bool Executor::outgrows_schema(const Statement& statement) const {
  if (statement.word() != "create") return false;
  const std::uint64_t bytes = connection_.schema_bytes() + schema_added_;
  return bytes + text_bytes_of(statement) > Connection::kSchemaBytesMax;
}

// What the modules hold back is written, and the schema read again. An outcome, if that failed.
Result<std::optional<Executor::Outcome>> Executor::renew_schema() {
  TRY_ASSIGN(std::optional<std::string> error, flush_modules());
  if (!error) {
    // Reading it is a transaction if none is open, whose end would be taken for that of the one
    // that the client has deferred foreign keys for.
    std::string deferred;
    if (!connection_.in_transaction()) {
      TRY_ASSIGN(deferred, connection_.value_of("PRAGMA defer_foreign_keys"));
    }
    TRY(reload_schema());
    if (deferred == "1") TRY(connection_.exec("PRAGMA defer_foreign_keys=1"));
    connection_.budget().spend(connection_.schema_bytes() * StepBudget::kStepsPerSchemaByte);
    return std::optional<Outcome>();
  }
  if (batched()) return std::optional<Outcome>(Outcome{.end = End::needs_alone});
  // What they could not write is lost, and so is the transaction that it belongs to.
  TRY(roll_back());
  return std::optional<Outcome>(Outcome{.result = error_result(std::move(*error), false)});
}

std::string Executor::prepare_error(int code) {
  // Preparing gets no memory for more work than there is time for.
  if (code == SQLITE_NOMEM && connection_.budget().spent()) return timeout_text(false);
  return error_text(connection_, code);
}

Executor::Stepped Executor::step(Statement& statement, bool wants_rows) {
  has_stepped_ = true;
  const bool read_only = statement.is_read_only();
  const bool is_vacuum = statement.word() == "vacuum";
  Stepped stepped;
  connection_.authorizer().set_vacuuming(is_vacuum);
  connection_.budget().arm(true);
  // VACUUM needs memory for what is there already.
  const ArmedScope metered(connection_.meter(), !is_vacuum);
  while ((stepped.code = statement.step()) == SQLITE_ROW) {
    // rqlite steps a read among writes once; its rows are nobody's.
    if (!wants_rows && read_only) break;
    if (!wants_rows) continue;
    if (!stepped.rows) stepped.rows = statement.no_rows();
    const auto row_bytes = append_row(statement.get(), *stepped.rows);
    if (!row_bytes) {
      stepped.code = SQLITE_NOMEM;
      break;
    }
    stepped.bytes += *row_bytes;
    share_.in_results(result_bytes_ + stepped.bytes);
    stepped.too_large = result_bytes_ + stepped.bytes > limits_.result_bytes_max;
    if (stepped.too_large) {
      stepped.code = SQLITE_TOOBIG;
      stepped.error = "result too large";
      break;
    }
  }
  connection_.budget().arm(false);
  connection_.authorizer().set_vacuuming(false);
  if (stepped.code == SQLITE_DONE && wants_rows && !stepped.rows)
    stepped.rows = statement.no_rows();
  const bool ok = stepped.code == SQLITE_DONE || stepped.code == SQLITE_ROW;
  if (stepped.code == SQLITE_INTERRUPT)
    stepped.error = timeout_text(read_only);
  else if (!ok && stepped.error.empty())
    stepped.error = error_text(connection_, stepped.code);
  // What the progress handler is not called for.
  if (!connection_.budget().exact()) connection_.budget().spend(StepBudget::kRough);
  return stepped;
}

Result<Executor::Outcome> Executor::run_statement(const wire::Command& command,
                                                  Statement statement) {
  const bool wants_rows = answers_rows(command, statement);
  const bool read_only = statement.is_read_only();
  if (connection_.budget().spent())
    return Outcome{.result = error_result(timeout_text(read_only), wants_rows)};
  // The savepoint in which it can be taken back when it has run: for what it owes to foreign keys,
  // which a statement by itself would be asked for as it commits, and for rows that are too many.
  const bool commits = batched() ? !command.transaction : !connection_.in_transaction();
  // (In a transaction in both ways alike: it makes modules write.)
  const bool renames = statement.word() == "alter";
  const bool saves = !read_only && ((commits && connection_.foreign_keys() && batched()) ||
                                    (wants_rows && (!batched() || command.transaction)) ||
                                    (renames && !batched()));
  if (saves) {
    TRY_ASSIGN(std::optional<std::string> error, connection_.try_run(HostSql::save_statement));
    if (error && batched()) return Outcome{.end = End::needs_alone};
    if (error) return Outcome{.result = error_result(std::move(*error), wants_rows)};
  }
  // Row ids after the largest come from here: the statement's own stream, whatever ran before.
  if (!read_only) seed_sqlite_generator(hash64("row ids", seed_ + statements_));
  const bool touches_schema = !keeps_schema(statement.word()) && !LOCKSTEP_BUG(schema_not_reloaded);
  const bool copies = statement.word() == "vacuum";
  if (copies) connection_.keep_copy_in_file(true);
  const std::uint64_t text_bytes = touches_schema ? text_bytes_of(statement) : 0;
  const std::uint64_t schema_bytes = connection_.schema_bytes();
  Stepped stepped = step(statement, wants_rows);
  statement.release();  // a statement half way through would hold every savepoint open
  if (copies) connection_.keep_copy_in_file(false);
  schema_touched_ = schema_touched_ || touches_schema;
  if (connection_.is_fatal(stepped.code)) return std::unexpected(connection_.failure());
  if (batched() && !connection_.in_transaction()) return Outcome{.end = End::destroyed};
  const bool too_much = stepped.too_large && !read_only && batched();
  if (too_much || needs_alone(stepped.code) || outgrew_batch())
    return Outcome{.end = End::needs_alone};
  // Before full text tables write what they hold back, as they do when the schema is loaded again.
  const CounterState counters = counters_of(connection_.handle());
  bool grew = false;
  const bool only_adds = statement.word() == "create" && stepped.error.empty();
  if (touches_schema && only_adds && !modules_under_way()) {
    put_off_renewal(text_bytes);
  } else if (touches_schema) {
    TRY_ASSIGN(const std::optional<Outcome> unflushed, renew_schema());
    if (unflushed) return *unflushed;
    // A new name may be long, and there as often as the old one was.
    const std::uint64_t bytes = connection_.schema_bytes();
    grew = renames && bytes > Connection::kSchemaBytesMax && bytes > schema_bytes;
    if (grew && batched()) return Outcome{.end = End::needs_alone};
    if (grew) stepped.error = kSchemaTooLong;
  } else if (batched() && commits) {
    // By itself it would have committed.
    TRY_ASSIGN(const std::optional<std::string> unflushed, flush_modules());
    if (unflushed) return Outcome{.end = End::needs_alone};
  }
  if (saves && connection_.in_transaction()) {
    TRY_ASSIGN(std::optional<Outcome> undone, settle(commits, stepped.too_large || grew));
    if (grew) TRY(reload_schema());
    if (undone) return std::move(*undone);
  }
  Outcome outcome;
  if (!stepped.error.empty()) {
    outcome.result = error_result(std::move(stepped.error), wants_rows);
    return outcome;
  }
  result_bytes_ += stepped.bytes;
  if (stepped.rows && !stepped.rows->columns.empty())
    outcome.result.outcome = std::move(*stepped.rows);
  else if (!wants_rows) {
    outcome.result.outcome = Counters{.last_insert_id = counters.last_insert_id,
                                      .rows_affected = counters.rows_affected};
  }
  return outcome;
}

Result<std::optional<Executor::Outcome>> Executor::settle(bool commits, bool take_back) {
  const bool violated = commits && !settle_foreign_keys();
  const std::int64_t last_insert_id = sqlite3_last_insert_rowid(connection_.handle());
  if (violated || take_back) TRY(connection_.run(HostSql::rollback_statement));
  TRY_ASSIGN(std::optional<std::string> error, connection_.try_run(HostSql::release_statement));
  if (error && batched()) return std::optional<Outcome>(Outcome{.end = End::needs_alone});
  if (error) TRY(roll_back());
  if (!violated && !error) return std::optional<Outcome>();
  set_counters(connection_.handle(), {.last_insert_id = last_insert_id, .rows_affected = 0});
  std::string text = violated ? std::string(kForeignKeyError) : std::move(*error);
  return std::optional<Outcome>(Outcome{.result = error_result(std::move(text), false)});
}

}  // namespace lockstep::sql
