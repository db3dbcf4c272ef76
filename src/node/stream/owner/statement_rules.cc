#include "node/stream/owner/statement_rules.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/stream/connection_pragmas.h"
#include "sql/stream/pragma_results.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

constexpr int kSqliteError = 1;
constexpr int kSqliteReadOnly = 8;
constexpr int kSqliteMismatch = 20;
constexpr Tunable<std::size_t> kAheadBytesMax{"step_look_ahead_bytes", std::size_t{256} << 10U};

bool may_end_transaction(const Blob& command) {
  const std::string word = sql::first_word(sql_of(command));
  return word == "commit" || word == "end" || word == "release";
}

}  // namespace

StreamError misuse_error(std::string text) {
  return {StreamError::Kind::sql, std::move(text), kSqliteError};
}

StreamError write_in_read_only() {
  return {StreamError::Kind::sql, sql::kWriteInReadOnly, kSqliteReadOnly};
}

StatementReply reply_of(sql::StatementOutcome outcome) {
  auto* const error = std::get_if<sql::SqlError>(&outcome.result.outcome);
  if (error == nullptr) return outcome;
  return std::unexpected(StreamError{StreamError::Kind::sql, std::move(error->text), error->code});
}

StatementReply take_reply(StepReply& reply, std::size_t statement) {
  StepReply::Details& details = reply.details[statement];
  return reply_of({.result = std::move(reply.results.statements[statement]),
                   .counters = details.counters,
                   .description = std::move(details.description)});
}

std::optional<wire::Stamp> shown_stamp(const StepReply& reply, std::size_t statement) {
  const StepReply::Details& details = reply.details[statement];
  return reply.shows_stamps && details.uses_stamp ? std::optional(details.stamp) : std::nullopt;
}

// Only rows, and errors such as "no such table", tell the client something about the database.
bool must_record_read(std::string_view sql, const sql::StatementOutcome& outcome) {
  const auto* const rows = std::get_if<sql::Rows>(&outcome.result.outcome);
  const auto* const error = std::get_if<sql::SqlError>(&outcome.result.outcome);
  if (LOCKSTEP_BUG(absent_row_not_validated) && rows != nullptr && rows->cells.empty())
    return false;
  const bool depends_on_data =
      rows != nullptr ||
      (error != nullptr && (error->code == kSqliteError || error->code == kSqliteMismatch));
  return depends_on_data && !reads_connection_pragma(sql);
}

// ON CONFLICT ROLLBACK is the client's own doing. It cannot foresee a rollback for a full disk.
bool is_unforeseen_rollback(sql::TransactionControl control, const StatementReply& reply) {
  return !reply && !sql::is_constraint_error({.text = {}, .code = reply.error().sqlite_code}) &&
         control != sql::TransactionControl::commit;
}

// A step has at most one entry, so it ends with the statement that commits.
void add_look_ahead(Step& step, sql::TransactionControl control, LookAheadFn& look_ahead,
                    std::size_t statements_max) {
  const std::string word = sql::first_word(sql_of(step.commands.front()));
  const bool goes_on = step.expects_transaction ? control == sql::TransactionControl::none
                                                : step.key && !sql::is_transaction_word(word);
  if (!look_ahead || !goes_on || step.is_read_only) return;
  // If a step with more statements is aborted, its BEGIN IMMEDIATE is reported as successful. With
  // query_only, SQLite refuses that BEGIN.
  if (sql::is_query_only(step.state)) return;
  for (std::string& command : look_ahead({.is_autocommit = !step.expects_transaction,
                                          .statements_max = statements_max,
                                          .bytes_max = kAheadBytesMax()})) {
    const auto next = sql::transaction_control_of(wire::first_sql_of(command));
    const bool commits = next == sql::TransactionControl::commit && step.expects_transaction;
    if (next != sql::TransactionControl::none && !commits) break;
    step.commands.emplace_back(std::move(command));
    if (commits) break;
  }
}

bool is_blank_reply(const StatementReply& reply) {
  return reply && std::holds_alternative<std::monostate>(reply->result.outcome) &&
         reply->counters.rows_affected == 0;
}

// The statements of a request with a key commit only at its end.
bool may_commit(const Step& step) {
  if (step.commands.empty()) return step.kind == Step::Kind::end_request;
  return (!step.key || step.ends_request) &&
         (!step.expects_transaction || std::ranges::any_of(step.commands, may_end_transaction));
}

}  // namespace lockstep::node
