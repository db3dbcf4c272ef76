#include "sql/exec/executor.h"

#include <sqlite3.h>
#include <sqlite3_inside.h>
#include <sqlite3_work.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/util/script.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr char kForeignKeysForNobody[] =
    "PRAGMA foreign_keys holds for the statements that follow it in its own request, and there are "
    "none; no SQL sets it for good";

// The bound on what is changed is the thread's: it ends with the command.
struct WritesBound {
  WritesBound() = default;
  ~WritesBound() { Connection::unlimit_writes(); }
  WritesBound(const WritesBound&) = delete;
  WritesBound& operator=(const WritesBound&) = delete;
};

// A single statement that changes rows, as most entries have.
bool is_single_change(const wire::Command& command) {
  if (command.transaction || command.statements.size() != 1) return false;
  static constexpr std::string_view kWords[] = {"insert", "update", "delete", "replace"};
  const std::string_view sql = command.statements.front().sql;
  return std::ranges::any_of(kWords, [sql](auto word) { return begins_with_word(sql, word); });
}

constexpr char kTooLarge[] = "result too large";

}  // namespace

std::size_t bytes_of_texts(const StatementResult& result) {
  if (const auto* error = std::get_if<SqlError>(&result.outcome)) return error->text.size();
  const auto* rows = std::get_if<Rows>(&result.outcome);
  return rows == nullptr ? 0 : rows->columns.bytes();
}

std::optional<std::string> refused_whole(const wire::Command& command) {
  const bool disallowed = std::ranges::any_of(
      command.statements, [](const auto& text) { return is_disallowed_pragma(text.sql); });
  return disallowed ? std::optional<std::string>("disallowed pragma") : std::nullopt;
}

bool Executor::batched() const {
  return connection_.authorizer().trust() == Trust::batched;
}

// Where the client would commit: nothing is carried over to whoever shares the transaction.
bool Executor::settle_foreign_keys() {
  return lockstep_sqlite3_settle_foreign_keys(connection_.handle()) != 0;
}

bool Executor::outgrew_batch() const {
  if (LOCKSTEP_BUG(rough_budget_final)) return false;
  return batched() && (connection_.budget().spent() || connection_.meter().ran_out_of_stack());
}

bool Executor::needs_alone(int code) const {
  const bool no_room = code == SQLITE_NOMEM || code == SQLITE_FULL;
  const bool malformed = (code & 0xff) == SQLITE_CORRUPT && code != SQLITE_CORRUPT_VTAB;
  return connection_.authorizer().needs_alone() || (batched() && (no_room || malformed));
}

bool Executor::divides_batch(const wire::Command& command, const Statement& statement) const {
  if (!batched() || command.transaction) return false;
  return modules_under_way() || lockstep_sqlite3_involves_modules(statement.get()) != 0;
}

bool Executor::modules_under_way() const {
  return lockstep_sqlite3_has_modules_under_way(connection_.handle()) != 0;
}

void Executor::enter(const wire::Command& command) {
  if (LOCKSTEP_BUG(random_not_seeded))
    connection_.enter_unseeded(command.stamp);
  else
    connection_.enter(
        command.stamp,
        command.seed +
            (LOCKSTEP_BUG(replica_applies_differently) && connection_.is_peculiar() ? 1 : 0));
  connection_.limit(command.db_timeout, command.room);
  seed_ = command.seed;
  statements_ = 0;
  result_bytes_ = 0;
  schema_touched_ = false;
  schema_due_ = false;
  ends_with_foreign_keys_ = false;
  has_stepped_ = false;
}

Status Executor::forget() {
  TRY(reload_schema());
  return connection_.reset_settings();
}

void Executor::put_off_renewal(std::uint64_t bytes) {
  schema_added_ += bytes;
  cache_.clear();
  modules_text_.reset();
  schema_due_ = true;
}

// What a statement leaves in the schema in memory, as estimates of an index that is gone, must not
// outlive the entry: the planner would decide by what happened since this start.
Status Executor::reload_schema() {
  schema_due_ = false;
  schema_added_ = 0;
  cache_.clear();
  modules_text_.reset();
  return connection_.reload_schema();
}

Result<std::optional<std::string>> Executor::flush_modules() {
  if (!connection_.in_transaction() || !modules_under_way()) return std::optional<std::string>();
  TRY_ASSIGN(std::optional<std::string> error, connection_.try_run(HostSql::save_statement));
  if (error) return error;
  return connection_.try_run(HostSql::release_statement);
}

Result<std::uint64_t> Executor::modules_text() {
  if (modules_text_) return *modules_text_;
  // FTS4 asks for the columns of what its text is in, which may be a view of any size: no batch
  // tells what that costs.
  constexpr const char* kText =
      "SELECT coalesce(sum(CASE WHEN sql LIKE '%fts3%content=%' OR sql LIKE "
      "'%fts4%content=%' THEN 1000000000 ELSE length(sql) END),0) FROM sqlite_schema WHERE "
      "type='table' AND "
      "rootpage=0";
  TRY_ASSIGN(const std::string text, connection_.value_of(kText));
  modules_text_ = std::stoull(text);
  return *modules_text_;
}

Status Executor::roll_back() {
  if (connection_.in_transaction()) TRY(connection_.run(HostSql::rollback));
  return reload_schema();
}

Result<Run> Executor::run_batched(const wire::Command& command) {
  CHECK(connection_.in_transaction());
  if (command.kind == wire::CommandKind::load) return Run{.end = End::needs_alone};
  if (auto refusal = refused_whole(command)) return Run{.result = whole_error(std::move(*refusal))};
  TRY_ASSIGN(const std::uint64_t modules, modules_text());
  if (connection_.is_too_little_for_rough(command.db_timeout, modules))
    return Run{.end = End::needs_alone};
  const CounterState before = counters_of(connection_.handle());
  const MeterScope meter(connection_.meter());
  const WritesBound writes;
  enter(command);
  // What a single statement fails at SQLite takes back by itself. Where it has to be taken back for
  // another reason, which is rare, the batch goes with it. (Modules do more at a savepoint.)
  const bool saves = modules != 0 || !is_single_change(command);
  if (saves) TRY(connection_.run(HostSql::save_entry));
  Run run;
  {
    const TrustScope trust(connection_.authorizer(), Trust::batched);
    TRY_ASSIGN(run, run_texts(command));
  }
  if (run.end == End::destroyed || !connection_.in_transaction()) {
    TRY(reload_schema());
    return Run{.end = End::destroyed};
  }
  const bool failed_whole = command.transaction && !run.result.statements.empty() &&
                            failed(run.result.statements.back()) &&
                            !LOCKSTEP_BUG(failed_transaction_kept);
  const bool owes = command.transaction && !failed_whole && !settle_foreign_keys();
  const bool takes_back = run.end == End::needs_alone || failed_whole || owes;
  // Modules would remember what was taken back, to the end of the transaction.
  if (takes_back && (modules_under_way() || (!saves && has_stepped_))) {
    TRY(roll_back());
    return Run{.end = End::destroyed};
  }
  if (takes_back && saves) {
    TRY(connection_.run(HostSql::rollback_entry));
    if (schema_touched_) TRY(reload_schema());
  }
  if (saves) {
    TRY_ASSIGN(const auto unreleased, connection_.try_run(HostSql::release_entry));
    if (unreleased) {
      TRY(roll_back());
      return Run{.end = End::destroyed};
    }
  }
  run.closes = modules_under_way();
  if (run.end == End::needs_alone)
    set_counters(connection_.handle(), before);
  else if (owes)
    run.result = whole_error(kForeignKeyError);
  return run;
}

Result<CommandResult> Executor::run_alone(const wire::Command& command) {
  CHECK(!connection_.in_transaction());
  if (auto refusal = refused_whole(command)) return whole_error(std::move(*refusal));
  TRY(connection_.load_schema());
  const MeterScope meter(connection_.meter());
  const WritesBound writes;
  enter(command);
  if (command.transaction) TRY(connection_.run(HostSql::begin_batch));
  Run run;
  {
    const Trust trust = command.transaction ? Trust::alone_in_transaction : Trust::alone;
    const TrustScope scope(connection_.authorizer(), trust);
    TRY_ASSIGN(run, run_texts(command));
  }
  const bool changed = connection_.foreign_keys_now() != connection_.foreign_keys();
  if (changed && ends_with_foreign_keys_ && !run.result.statements.empty())
    run.result.statements.back() = error_result(kForeignKeysForNobody, false);
  return end_alone(command, std::move(run));
}

Result<CommandResult> Executor::end_alone(const wire::Command& command, Run run) {
  CHECK(run.end == End::done);
  CommandResult& result = run.result;
  if (!connection_.in_transaction()) return std::move(result);
  if (!command.transaction) {
    TRY(connection_.run(HostSql::rollback));
    return left_open(result);
  }
  if (!result.statements.empty() && failed(result.statements.back())) {
    TRY(connection_.run(HostSql::rollback));
    return std::move(result);
  }
  if (!settle_foreign_keys()) {
    TRY(connection_.run(HostSql::rollback));
    return whole_error(kForeignKeyError);
  }
  TRY_ASSIGN(const auto error, connection_.try_run(HostSql::commit));
  if (!error) return std::move(result);
  TRY(roll_back());
  return whole_error(*error);
}

Result<Run> Executor::run_texts(const wire::Command& command) {
  Run run;
  for (const wire::Statement& text : command.statements) {
    if (text.sql.empty()) continue;  // rqlite gives it no entry in the answer
    const bool last = &text == &command.statements.back();
    const bool has_room = result_bytes_ <= limits_.result_bytes_max;
    TRY_ASSIGN(Outcome && outcome, has_room ? run_text(command, text, last)
                                            : Outcome{.result = error_result(kTooLarge, false)});
    if (has_room) result_bytes_ += bytes_of_texts(outcome.result);
    share_.in_results(result_bytes_);
    if (outcome.end != End::done) {
      run.end = outcome.end;
      run.result.statements.clear();
      return run;
    }
    if (auto* const error = std::get_if<SqlError>(&outcome.result.outcome))
      add_place(error->text, text.sql, statements_);
    // A statement did follow, though it may never have run.
    if (failed(outcome.result)) ends_with_foreign_keys_ = false;
    const bool stop = command.transaction && failed(outcome.result);
    run.result.statements.push_back(std::move(outcome.result));
    if (stop) break;
  }
  if (schema_due_) TRY(reload_schema());
  return run;
}

}  // namespace lockstep::sql
