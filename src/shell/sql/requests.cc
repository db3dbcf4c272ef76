#include "shell/sql/requests.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/outcome.h"
#include "shell/session/ready_node.h"
#include "shell/session/transaction.h"
#include "shell/sql/framed_request.h"
#include "shell/sql/shown.h"
#include "shell/util/statement_text.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

using Role = FramedRequest::Role;

// Returns a request that has only the session's PRAGMAs so far.
FramedRequest with_pragmas(const Session& session, Session::Batch batch, bool only_reads) {
  FramedRequest request(std::move(batch));
  for (const std::string& pragma : session.repeated_pragmas(only_reads))
    request.add(Role::required, pragma);
  return request;
}

// `may_write` is false for a PRAGMA that reads, which a key would turn into a write.
FramedRequest new_request(const Session& session, bool is_transaction, bool only_queries,
                          bool may_write) {
  const Settings& now = session.settings;
  std::string query = "?level=" + now.level;
  if (is_transaction) query += "&transaction";
  if (now.timer) query += "&timings";
  if (now.blob_array) query += "&blob_array";
  Session::Batch batch{.path = (now.force_writes ? "/db/execute" : "/db/request") + query,
                       .statements = {},
                       .is_keyed = may_write && !now.rqlite};
  if (only_queries) {
    batch.repeat = client::Repeat::safely;
    // /db/request needs the permission to execute. It would also run a strong read, or one after a
    // PRAGMA, as it runs writes.
    const bool would_write = now.level == "strong" || !session.repeated_pragmas(true).empty();
    (would_write ? batch.path : batch.narrower_path) = "/db/query" + query;
  }
  return with_pragmas(session, std::move(batch), only_queries);
}

void send_transaction(Session& session, FramedRequest request,
                      const ScriptTransaction& transaction) {
  for (const client::Statement& each : transaction.statements) request.add(Role::shown, each.sql);
  Shown shown(session, transaction);
  const Status sent = request.send(session, shown);
  if (!sent) return session.report_failure(with_dump_advice(sent.error()));
  shown.end_transaction();
}

// Whether foreign keys are enforced cannot change inside a transaction, which the whole of a
// request would be. So the transaction is one text here, that ends at its first error, before the
// COMMIT; what its statements find and change is not told.
void commit_as_text(Session& session, const ScriptTransaction& transaction) {
  std::vector<std::string> texts;
  for (const client::Statement& each : transaction.statements) texts.push_back(each.sql);
  const auto outcome = run_transaction(session, texts, session.foreign_keys());
  if (outcome.status && !transaction.printing.empty()) session.note(kQueriesShowNothing);
  if (outcome.status)
    return session.output.write_status(counted(texts.size(), "statement") + " executed\n");
  if (!outcome.is_sql_error)
    return session.report_failure(with_dump_advice(outcome.status.error()));
  const std::string place = session.place;
  if (outcome.failed_statement) session.place = transaction.places[*outcome.failed_statement];
  session.report_error(outcome.status.error().text + "; the transaction was rolled back");
  session.place = place;
}

}  // namespace

Error with_dump_advice(Error error) {
  if (error.reason == Reason::too_large) error.text += "; .restore loads a dump of any size";
  return error;
}

void run_by_request(Session& session, const client::Statement& statement, Connection* connection) {
  const bool only_queries = is_query(statement) && !session.settings.force_writes;
  FramedRequest request = new_request(session, false, only_queries, !is_read(statement));
  if (const auto foreign_keys = session.foreign_keys(); foreign_keys && !only_queries)
    request.add(Role::required, foreign_keys_pragma(*foreign_keys));
  const bool counts = connection != nullptr && statement.changes_rows;
  const CounterWrite set = counts ? connection->counters_for({&statement, 1}) : CounterWrite{};
  if (counts)
    for (const std::string& each : set.statements()) request.add(Role::required, each);
  request.add(Role::shown, statement.sql);
  if (counts) request.add(Role::counters, FramedRequest::kCountersQuery);
  Shown shown(session, statement);
  const Status sent = request.send(session, shown);
  if (!sent) session.report_failure(sent.error());
  if (counts && sent) connection->note_request(request.counters(), set, {&statement, 1});
  if (counts && !sent) connection->note_failed_request(sent.error());
}

void read_by_request(Session& session, const client::Statement& query) {
  Shown shown(session, query);
  const Status sent = session.send({.path = "/db/query?level=" + session.settings.level,
                                    .statements = {json_string(query.sql)},
                                    .repeat = client::Repeat::safely},
                                   shown);
  if (!sent) session.report_failure(sent.error());
}

void read_by_request(Session& session, const ScriptTransaction& transaction) {
  if (!std::ranges::all_of(transaction.statements, is_query))
    return commit_by_request(session, transaction);
  Session::Batch batch{.path = "/db/query?level=linearizable&transaction",
                       .statements = {},
                       .repeat = client::Repeat::safely};
  send_transaction(session, with_pragmas(session, std::move(batch), true), transaction);
}

void commit_by_request(Session& session, const ScriptTransaction& transaction) {
  const bool only_queries = !session.settings.force_writes && !session.settings.rqlite &&
                            std::ranges::all_of(transaction.statements, is_query);
  if (session.foreign_keys().has_value() && !only_queries)
    return commit_as_text(session, transaction);
  send_transaction(session, new_request(session, true, only_queries, !transaction.only_reads()),
                   transaction);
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
  session.has_sent_write = true;
  const auto answer = ask_when_ready(session, [&] {
    return session.nodes.ask(request, session.long_patience(), client::Repeat::never);
  });
  if (!answer && answer.error().code == Errc::unknown)
    return fail(Errc::unknown, answer.error().text + "; the dump may or may not take effect");
  TRY(answer);
  if (answer->status != 200) return std::unexpected(session.failure_of(*answer, {}, "load"));
  if (const Status loaded = session.first_failure_in(*answer); !loaded) {
    if (loaded.error().code == Errc::unknown) return loaded;
    session.place.clear();
    return fail(loaded.error().code,
                "cannot load the dump: " + statement_error(loaded.error().text));
  }
  session.output.write_status(counted(transaction.statements.size(), "statement") + " executed\n");
  return {};
}

}  // namespace lockstep::shell
