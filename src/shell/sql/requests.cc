#include "shell/sql/requests.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "shell/session/transaction.h"
#include "shell/sql/shown.h"
#include "shell/util/kind.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

Error with_dump_advice(Error error) {
  if (error.text.contains("HTTP 413")) error.text += "; .restore loads a dump of any size";
  return error;
}

// Returns a request that has only the session's PRAGMAs so far.
Session::Batch new_batch(const Session& session, bool is_transaction, bool only_reads) {
  const Settings& now = session.settings;
  Session::Batch batch;
  for (const std::string& pragma : session.repeated_pragmas(only_reads))
    batch.statements.push_back(json_string(pragma));
  std::string query = "?level=" + now.level;
  if (is_transaction) query += "&transaction";
  if (now.timer) query += "&timings";
  if (now.blob_array) query += "&blob_array";
  batch.path = (now.force_writes ? "/db/execute" : "/db/request") + query;
  if (!only_reads) return batch;
  batch.repeat = client::Repeat::safely;
  // /db/request needs the permission to execute. It would also run a strong read, or one after a
  // PRAGMA, as it runs writes.
  const bool would_write = now.level == "strong" || !batch.statements.empty();
  (would_write ? batch.path : batch.narrower_path) = "/db/query" + query;
  return batch;
}

void send_alone(Session& session, Session::Batch batch, const client::Statement& statement) {
  Shown shown(session, statement, batch.statements.size());
  batch.statements.push_back(json_string(statement.sql));
  if (const Status sent = session.send(batch, shown); !sent) session.report_failure(sent.error());
}

// Whether foreign keys are enforced cannot change inside a transaction, which the whole of a
// request would be. So the transaction is one text here, that ends at its first error, before the
// COMMIT; what its statements find and change is not told.
void commit_as_text(Session& session, const ScriptTransaction& transaction) {
  std::vector<std::string> texts;
  for (const client::Statement& each : transaction.statements) texts.push_back(each.sql);
  const auto outcome = run_transaction(session, texts, session.foreign_keys());
  if (outcome.status && std::ranges::any_of(transaction.statements, is_read))
    session.note(
        "Warning: after PRAGMA foreign_keys, the queries and checks in a transaction show no "
        "results. Run them again now.");
  if (outcome.status)
    return session.output.write(counted(texts.size(), "statement") + " executed\n");
  if (!outcome.is_sql_error)
    return session.report_failure(with_dump_advice(outcome.status.error()));
  const std::string place = session.place;
  if (outcome.failed_statement) session.place = transaction.places[*outcome.failed_statement];
  session.report_error(outcome.status.error().text + "; the transaction was rolled back");
  session.place = place;
}

bool is_query(const client::Statement& statement) {
  return is_read(statement) && statement.pragma.empty();
}

}  // namespace

void run_by_request(Session& session, const client::Statement& statement) {
  const bool only_reads = is_query(statement) && !session.settings.force_writes;
  Session::Batch batch = new_batch(session, false, only_reads);
  if (const auto foreign_keys = session.foreign_keys(); foreign_keys && !only_reads)
    batch.statements.push_back(json_string(foreign_keys_pragma(*foreign_keys)));
  send_alone(session, std::move(batch), statement);
}

void read_by_request(Session& session, const client::Statement& query) {
  send_alone(session,
             {.path = "/db/query?level=" + session.settings.level,
              .statements = {},
              .repeat = client::Repeat::safely},
             query);
}

void commit_by_request(Session& session, const ScriptTransaction& transaction) {
  const bool only_reads = !session.settings.force_writes && !session.settings.rqlite &&
                          std::ranges::all_of(transaction.statements, is_query);
  if (session.foreign_keys().has_value() && !only_reads)
    return commit_as_text(session, transaction);
  Session::Batch batch = new_batch(session, true, only_reads);
  Shown shown(session, transaction, batch.statements.size());
  for (const client::Statement& each : transaction.statements)
    batch.statements.push_back(json_string(each.sql));
  const Status sent = session.send(batch, shown);
  if (!sent) return session.report_failure(with_dump_advice(sent.error()));
  shown.end_transaction();
}

// Each statement is sent on its original line, so the line in the node's error is the line in the
// user's file.
Status commit_as_dump(Session& session, const ScriptTransaction& transaction) {
  client::Request request{.method = "POST", .target = "/db/load"};
  request.headers.emplace_back("Content-Type", "text/plain");
  std::string& text = request.body;
  for (const std::string& pragma : session.repeated_pragmas(false))
    text += terminable(pragma) + ';';
  if (const auto foreign_keys = session.foreign_keys())
    text += foreign_keys_pragma(*foreign_keys) + ';';
  text += "BEGIN;";
  std::uint64_t line = 1;
  for (std::size_t i = 0; i < transaction.statements.size(); ++i) {
    for (; line < transaction.lines[i]; ++line) text += '\n';
    const std::string sql = terminable(transaction.statements[i].sql);
    line += static_cast<std::uint64_t>(std::ranges::count(sql, '\n'));
    text += sql + ';';
  }
  text += "\nCOMMIT;\n";
  const auto answer = session.nodes.ask(request, session.long_patience(), client::Repeat::never);
  if (!answer && answer.error().code == Errc::unknown)
    return fail(Errc::unknown, answer.error().text + "; the dump may or may not take effect");
  TRY(answer);
  if (answer->status != 200) return fail(Errc::refused, session.refusal(*answer, "load"));
  if (const Status loaded = first_error_in(answer->body); !loaded) {
    session.place.clear();
    return fail(loaded.error().code,
                "cannot load the dump: " + statement_error(loaded.error().text));
  }
  session.output.write(counted(transaction.statements.size(), "statement") + " executed\n");
  return {};
}

}  // namespace lockstep::shell
