#include "shell/session/transaction.h"

#include <utility>

#include "shell/session/session.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {
namespace {

TransactionOutcome send_writes(Session& session, const std::string& path,
                               const std::vector<std::string>& statements) {
  Session::Batch batch{.path = path, .statements = {}, .is_keyed = true};
  for (const std::string& each : session.repeated_pragmas(false))
    batch.statements.push_back(json_string(each));
  const std::size_t first = batch.statements.size();
  for (const std::string& each : statements) batch.statements.push_back(json_string(each));
  FirstError results;
  TransactionOutcome outcome;
  outcome.status = session.send(batch, results);
  if (outcome.status) return outcome;
  Error& error = outcome.status.error();
  outcome.is_sql_error = results.failed || error.reason == Reason::left_open;
  error.text = statement_error(error.text);
  // Without its results, a transaction that was executed may also have failed.
  if (error.code == Errc::exists) error.code = Errc::unknown;
  if (results.failed && results.succeeded >= first && results.succeeded < batch.statements.size())
    outcome.failed_statement = results.succeeded - first;
  return outcome;
}

// The node does not say where in one SQL text an error occurred. Running the statements separately
// shows it, and a last statement that always fails makes sure that this run is rolled back too.
std::optional<std::size_t> locate_failure(Session& session, std::vector<std::string> statements,
                                          bool foreign_keys, const std::string& error) {
  const std::size_t count = statements.size();
  const std::size_t first = foreign_keys ? 0 : 1;
  if (!foreign_keys) statements.insert(statements.begin(), "PRAGMA defer_foreign_keys=ON");
  statements.emplace_back("SELECT no_such_function_so_roll_back()");
  const auto again = send_writes(session, "/db/execute?transaction", statements);
  const std::size_t index = again.failed_statement.value_or(statements.size());
  if (index < first || index - first >= count || again.status.error().text != error)
    return std::nullopt;
  return index - first;
}

}  // namespace

TransactionOutcome run_transaction(Session& session, const std::vector<std::string>& statements,
                                   std::optional<bool> foreign_keys) {
  if (!foreign_keys) return send_writes(session, "/db/execute?transaction", statements);
  // The pragma has no effect inside a transaction, and ?transaction would enclose it. So the
  // transaction is one SQL text, which stops at its first error and never reaches the COMMIT.
  std::string text = "BEGIN";
  for (const std::string& each : statements) text += ";\n" + terminable(each);
  TransactionOutcome outcome =
      send_writes(session, "/db/execute", {foreign_keys_pragma(*foreign_keys), text + ";COMMIT"});
  outcome.failed_statement.reset();
  if (outcome.is_sql_error)
    outcome.failed_statement =
        locate_failure(session, statements, *foreign_keys, outcome.status.error().text);
  return outcome;
}

}  // namespace lockstep::shell
