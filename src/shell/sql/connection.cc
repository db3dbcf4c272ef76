#include "shell/sql/connection.h"

#include <algorithm>
#include <utility>

#include "base/text/sql_tokens.h"
#include "shell/sql/shown.h"
#include "shell/sql/temp_names.h"
#include "shell/util/kind.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

using Outcome = client::Outcome;
using SteadyClock = std::chrono::steady_clock;

constexpr Duration kKeepTransactionAlive = milliseconds(500);
constexpr Duration kKeepObjectsAlive = seconds(60);
// A stream delivers a result only when it is complete. A longer one is read again from /db/query,
// and printed as it arrives.
constexpr std::uint64_t kHeldResultBytesMax = 16U << 20U;

bool depends_on_foreign_keys(const client::Statement& statement) {
  if (statement.is_setting()) return false;
  return !is_read(statement) || bare_name(statement.sql).contains("foreign_keys");
}

bool needs_earlier_counters(std::span<const client::Statement> statements) {
  const auto first = std::ranges::find_if(
      statements, [](const auto& each) { return each.counters.any() || each.changes_rows; });
  return first != statements.end() && first->counters.any();
}

// The limit that the user has given with -t, if it is shorter than `usual`.
Duration at_most(const Settings& settings, Duration usual) {
  return settings.has_timeout && settings.timeout > Duration{} ? std::min(settings.timeout, usual)
                                                               : usual;
}

}  // namespace

bool Connection::in_transaction() const {
  return stream_ && stream_->state() != client::Stream::State::idle;
}

// Unlike a stream, this fails at once if no node can be reached.
Result<StreamSupport> Connection::probe() {
  client::Request request =
      client::pipeline_request(client::Pipeline(std::nullopt, {}, true).body, "");
  request.headers.emplace_back("X-Lockstep-Options", "c-api");
  TRY_ASSIGN(const client::Answer answer,
             session_.nodes.ask(request, session_.patience(), client::Repeat::safely));
  if (answer.status == kUnauthorized) return StreamSupport::refused;
  client::ReplyReader reader(0);
  const Status read = reader.put(answer.body);
  const Result<client::Reply> reply = read ? reader.finish() : std::unexpected(read.error());
  if (!reply && answer.status > 501) return fail(Errc::refused, session_.refusal(answer));
  if (!reply) return StreamSupport::none;
  return reply->counters || reply->is_transient() ? StreamSupport::full : StreamSupport::typed_only;
}

Result<StreamSupport> Connection::open() {
  if (!session_.streams) {
    TRY_ASSIGN(session_.streams, probe());
  } else if (was_unavailable_) {
    // Otherwise each remaining statement of a script would wait for a cluster that is down.
    TRY(probe());
  }
  was_unavailable_ = false;
  if (!cluster_ && *session_.streams >= StreamSupport::typed_only) {
    const client::NodesOptions& given = session_.nodes.options();
    client::ClusterOptions options{
        .hosts = given.hosts,
        .prefix = given.prefix,
        .credentials = given.credentials,
        .own_commit = true,  // A mistake that has a commit of its own can be undone alone.
        .warn = [this](const std::string& text) { session_.note("Warning: " + text); }};
    std::ranges::rotate(options.hosts, std::ranges::find(options.hosts, session_.nodes.present()));
    options.node_timeout = at_most(session_.settings, options.node_timeout);
    if (given.https) {
      TRY_ASSIGN(options.tls, tls::Context::open(given.tls));
    }
    cluster_.emplace(std::move(options));
  }
  if (cluster_ && !stream_) {
    stream_.emplace(*cluster_);
    for (const client::Statement& each : session_.pragmas) stream_->set_later(each);
  }
  return *session_.streams;
}

// By itself, a stream would also follow the setting stream_foreign_keys. A script that rebuilds a
// table would then delete the rows that refer to it.
Status Connection::follow_foreign_keys(std::span<const client::Statement> statements) {
  if (session_.settings.rqlite || client::find_pragma(stream_->pragmas(), "foreign_keys") ||
      std::ranges::none_of(statements, depends_on_foreign_keys))
    return {};
  client::Backoff backoff(call_options().timeout);
  while (true) {
    const auto rows = session_.rows_of("PRAGMA foreign_keys", "linearizable");
    if (!rows && backoff.wait(session_.stop)) continue;
    was_unavailable_ = !rows;
    TRY(rows);
    if (rows->size() != 1 || rows->front().items.size() != 1)
      return fail(Errc::invalid, "the node did not say whether it enforces foreign keys");
    stream_->set_later(client::Statement(foreign_keys_pragma(rows->front().items[0].text == "1")));
    return {};
  }
}

client::CallOptions Connection::call_options() const {
  const Settings& settings = session_.settings;
  client::CallOptions options;
  options.waiting.stop = session_.stop;
  // In a typed transaction, a write waits for as long as another one holds the writer.
  if (settings.has_timeout && !in_transaction()) options.waiting.silence = settings.timeout;
  options.timeout = at_most(settings, options.timeout);
  return options;
}

bool Connection::report(const Error& error) {
  session_.report_failure(error);
  return true;
}

bool Connection::run(const client::Statement& statement) {
  if (in_transaction()) return run_now(statement);
  const Result<StreamSupport> support = open();
  if (!support) return report(support.error());
  return *support == StreamSupport::full && run_now(statement);
}

bool Connection::begin_typed(const client::Statement& statement) {
  // After a failed BEGIN, the rest of a pasted text would commit piece by piece. It is buffered.
  const Result<StreamSupport> support = open();
  return support && *support >= StreamSupport::typed_only && follow_foreign_keys({&statement, 1}) &&
         run_now(statement);
}

bool Connection::run_now(const client::Statement& statement) {
  if (const Status known = follow_foreign_keys({&statement, 1}); !known)
    return report(known.error());
  const bool was_in_transaction = in_transaction();
  client::CallOptions options = call_options();
  if (statement.counters.none()) options.read_bytes_max = kHeldResultBytesMax;
  client::StatementResult result;
  const auto start = SteadyClock::now();
  const Outcome outcome = stream_->run(
      statement, [&](client::StatementResult&& given) { result = std::move(given); }, options);
  last_request_ = SteadyClock::now();
  const bool lasts = !session_.settings.rqlite && session_.streams == StreamSupport::full;
  if (outcome) {
    if (lasts && statement.is_setting() &&
        !(was_in_transaction && statement.pragma == "foreign_keys"))
      client::set_pragma(session_.pragmas, statement);
    result.last_insert_rowid = stream_->counters().last_insert_rowid;
    Shown(session_, statement)
        .add(result, std::chrono::duration<double>(last_request_ - start).count());
  } else {
    // The write has committed if only its result is too large.
    const bool has_effect = outcome.code == "RESPONSE_TOO_LARGE" && !is_read(statement);
    if (!was_in_transaction && !has_effect && gives_way(outcome, {&statement, 1})) return false;
    session_.report_error(explain(outcome));
    if (stream_->state() == client::Stream::State::failed)
      session_.note("The transaction is over. Type ROLLBACK to go on.");
    if (was_in_transaction && !in_transaction() && outcome.kind != Outcome::Kind::unknown)
      session_.note("The transaction has been rolled back.");
  }
  if (!lasts && !in_transaction()) stream_.reset();
  return true;
}

bool Connection::run(const ScriptTransaction& transaction, bool commits) {
  const Result<StreamSupport> support = open();
  if (!support) return report(support.error());
  if (*support != StreamSupport::full) return false;
  const std::span statements(transaction.statements);
  if (const Status known = follow_foreign_keys(statements); !known) return report(known.error());
  const client::Pragmas pragmas = stream_->pragmas();
  const bool had_objects = has_objects();
  client::Backoff backoff(call_options().timeout);
  std::vector<HeldResult> results;
  Outcome outcome;
  while (true) {
    results.clear();
    outcome = attempt(transaction, commits, results);
    if (had_objects || outcome.kind != Outcome::Kind::no_effect) break;
    // The next attempt must not see the PRAGMAs and counters that this one has left.
    stream_->close(pragmas);
    outcome.has_lost_objects = false;
    const bool is_final =
        outcome.reason == "operator" || outcome.reason == "limit" || outcome.code == "UNAVAILABLE";
    if (is_final || !backoff.wait(session_.stop)) break;
  }
  last_request_ = SteadyClock::now();
  // The rollback has dropped the objects that the transaction created.
  if (!outcome && !had_objects && has_objects()) stream_->close(stream_->pragmas());
  if (!outcome && commits && gives_way(outcome, statements)) return false;
  for (const client::Statement& each : stream_->pragmas())
    if (each.pragma != "foreign_keys") client::set_pragma(session_.pragmas, each);
  if (!outcome && outcome.kind != Outcome::Kind::error) {
    session_.report_error(explain(outcome));
    return true;
  }
  Shown shown(session_, transaction);
  client::StatementResult count;
  for (const HeldResult& each : results) {
    count.changes = each.changes;
    shown.add(each.with_rows ? *each.with_rows : count);
  }
  if (!outcome) shown.add_error(explain(outcome));
  if (commits || !outcome) shown.end_transaction();
  return true;
}

Outcome Connection::attempt(const ScriptTransaction& transaction, bool commits,
                            std::vector<HeldResult>& results) {
  const client::CallOptions options = call_options();
  const std::span statements(transaction.statements);
  const bool writes = std::ranges::any_of(
      statements, [](const auto& each) { return each.kind == client::Statement::Kind::write; });
  // An exclusive transaction meets no conflict, and generates keys as SQLite does in every mode.
  const bool locks = writes && !session_.is_query_only();
  stream_->begin_later(client::Statement(locks ? "BEGIN EXCLUSIVE" : "BEGIN"));
  const auto keep = [&](client::StatementResult&& each) {
    HeldResult& held = results.emplace_back(each.changes, nullptr);
    if (!each.columns.empty())
      held.with_rows = std::make_unique<client::StatementResult>(std::move(each));
  };
  // Only the last query of a request can have a result of any size.
  const std::size_t step = writes ? statements.size() : 1;
  Outcome outcome;
  for (std::size_t i = 0; outcome && i < statements.size(); i += step)
    outcome = stream_->run(statements.subspan(i, step), keep, options);
  if (outcome)
    outcome = stream_->run(client::Statement(commits ? "COMMIT" : "ROLLBACK"), {}, options);
  stream_->rollback();
  return outcome;
}

// A stream has limits that a request lacks: the size of a result, the time of a transaction, and
// space for a key. A request also explains a missing permission, and follows a proxy's redirect.
bool Connection::gives_way(const Outcome& outcome, std::span<const client::Statement> statements) {
  const bool is_limit_of_streams =
      is_one_of(outcome.code, {"response_too_large", "unauthorized", "sqlite_auth", "not_lockstep",
                               "leader_too_old", "tls_refused"}) ||
      (outcome.code == "TRANSACTION_TIMEOUT" && outcome.reason == "limit") ||
      (outcome.code != "SQLITE_CONSTRAINT" && outcome.message.contains("no room to remember the"));
  const bool only_reads = std::ranges::all_of(statements, is_read);
  if (!is_limit_of_streams || outcome.kind == Outcome::Kind::unknown || has_objects() ||
      outcome.has_lost_objects || needs_earlier_counters(statements) ||
      (session_.is_query_only() && !only_reads) || !lasting_temp_names(statements).empty())
    return false;
  // The stream's counters will miss what the request writes.
  if (!only_reads && outcome.code != "SQLITE_AUTH") stream_->close(stream_->pragmas());
  return true;
}

// Returns the text of an error, and draws its consequences for the session.
std::string Connection::explain(const Outcome& outcome) {
  was_unavailable_ = outcome.code == "UNAVAILABLE" || outcome.kind == Outcome::Kind::unknown;
  std::string text = outcome.message;
  if (session_.settings.has_timeout && outcome.kind != Outcome::Kind::error &&
      text.contains("timed out after")) {
    if (outcome.kind == Outcome::Kind::cancelled) text += "; it was cancelled and had no effect";
    text += ". Raise -t, or leave it out";
  }
  if ((outcome.code == "RESPONSE_TOO_LARGE" || text == "result too large") && has_objects())
    text += ". A session with TEMP objects or attached databases has a limit of 64 MiB";
  if (outcome.has_lost_objects) {
    session_.has_lost_objects = true;
    text +=
        ". The rest of the input is skipped, because it could change other tables of the same "
        "names";
  }
  return text;
}

Result<bool> Connection::has_object_for(const std::string& table) {
  if (!has_objects()) return false;
  bool is_found = false;
  const Outcome outcome = stream_->run(
      client::Statement("SELECT 1 FROM (SELECT tbl_name FROM sqlite_temp_master UNION ALL SELECT "
                        "name FROM pragma_table_list WHERE schema <> 'main') WHERE tbl_name = " +
                        literal(table) + " COLLATE NOCASE"),
      [&](client::StatementResult&& result) { is_found = result.rows.width() != 0; },
      call_options());
  if (!outcome) return fail(Errc::refused, explain(outcome));
  return is_found;
}

void Connection::remember(const client::Statement& setting) {
  client::set_pragma(session_.pragmas, setting);
  if (stream_) stream_->set_later(setting);
}

void Connection::rollback() {
  if (stream_) stream_->rollback();
}

void Connection::keep_alive() {
  const Duration interval = in_transaction() ? kKeepTransactionAlive : kKeepObjectsAlive;
  if (!stream_ || SteadyClock::now() - last_request_ < interval) return;
  stream_->keep_alive();
  last_request_ = SteadyClock::now();
}

}  // namespace lockstep::shell
