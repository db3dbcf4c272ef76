#include "shell/sql/connection.h"

#include <algorithm>
#include <utility>

#include "base/outcome_texts.h"
#include "base/text/sql_tokens.h"
#include "client/stream/reply_reader.h"
#include "shell/sql/shown.h"
#include "shell/util/statement_text.h"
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
  for (bool has_read = false;; has_read = true) {
    TRY_ASSIGN(const client::Answer answer,
               session_.nodes.ask(request, session_.patience(), client::Repeat::safely));
    if (answer.status == kUnauthorized) return StreamSupport::refused;
    client::ReplyReader reader(0);
    const Status read = reader.put(answer.body);
    const Result<client::Reply> reply = read ? reader.finish() : std::unexpected(read.error());
    if (reply)
      return reply->counters || reply->is_transient() ? StreamSupport::full
                                                      : StreamSupport::typed_only;
    if (answer.status <= 501) return StreamSupport::none;
    // A proxy responds like this both if its nodes are down and if it has no route for the path.
    // It lacks the route if it does so before and after a node has responded under /db/.
    if (session_.streams || answer.header("x-rqlite-version") != nullptr)
      return fail(Errc::refused, session_.refusal(answer));
    if (has_read) return StreamSupport::none;
    const auto other = session_.nodes.ask({.target = "/db/query?level=none&q=SELECT+1"},
                                          session_.patience(), client::Repeat::safely);
    if (!other || other->status >= 500) return fail(Errc::refused, session_.refusal(answer));
  }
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
  if (cluster_ && !stream_) renew_stream();
  return *session_.streams;
}

void Connection::renew_stream() {
  stream_.emplace(*cluster_);
  for (const client::Statement& each : session_.pragmas) stream_->set_later(each);
}

Result<bool> Connection::prepare(std::span<const client::Statement> statements) {
  TRY_ASSIGN(const StreamSupport support, open());
  if (support != StreamSupport::full) return false;
  if (!std::ranges::all_of(statements, is_read)) TRY(cluster_foreign_keys());
  return true;
}

Status Connection::set_up(std::span<const client::Statement> statements) {
  TRY(restore_counters(statements));
  return follow_foreign_keys(statements);
}

// By itself, a stream would also follow the setting stream_foreign_keys. A script that rebuilds a
// table would then delete the rows that refer to it.
Status Connection::follow_foreign_keys(std::span<const client::Statement> statements) {
  if (session_.settings.rqlite || client::find_pragma(stream_->pragmas(), "foreign_keys") ||
      std::ranges::none_of(statements, depends_on_foreign_keys))
    return {};
  TRY_ASSIGN(const bool is_on, cluster_foreign_keys());
  stream_->set_later(client::Statement(foreign_keys_pragma(is_on)));
  return {};
}

Result<bool> Connection::cluster_foreign_keys() {
  client::Backoff backoff(call_options().timeout);
  while (!cluster_foreign_keys_) {
    const auto rows = session_.rows_of("PRAGMA foreign_keys", "linearizable");
    if (!rows && backoff.wait(session_.stop)) continue;
    was_unavailable_ = !rows;
    TRY(rows);
    if (rows->size() != 1 || rows->front().items.size() != 1)
      return fail(Errc::invalid, "the node did not say whether it enforces foreign keys");
    cluster_foreign_keys_ = rows->front().items[0].text == "1";
  }
  return *cluster_foreign_keys_;
}

bool Connection::enforces_foreign_keys() const {
  return session_.foreign_keys().value_or(cluster_foreign_keys_.value_or(false));
}

bool Connection::has_own_foreign_keys() const {
  return cluster_foreign_keys_ && enforces_foreign_keys() != *cluster_foreign_keys_;
}

Session::Batch Connection::keyed_batch(bool is_transaction, OnProxyLimit on_proxy_limit) {
  return {.path = is_transaction ? "/db/request?transaction" : "/db/request",
          .statements = {},
          .is_keyed = true,
          .cluster = &*cluster_,
          .on_proxy_limit = on_proxy_limit};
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
  const std::span alone(&statement, 1);
  if (const Status ready = set_up(alone); !ready) return report(ready.error());
  const bool was_in_transaction = in_transaction();
  const client::Counters before = stream_->counters();
  client::StatementResult result;
  const auto start = SteadyClock::now();
  Outcome outcome;
  if (!is_read(statement)) session_.has_sent_write = true;
  // A transaction delivers the rows before it commits, so neither their size nor a lost response
  // can lose them.
  bool is_enclosed = !was_in_transaction && returns_stored_rows(statement);
  if (is_enclosed) {
    StreamTransaction enclosing(session_, *stream_, alone, {}, objects_name_time_);
    outcome = enclosing.run(call_options());
    if (outcome && enclosing.results().front().with_rows)
      result = std::move(*enclosing.results().front().with_rows);
    // Only a statement by itself keeps the changes that OR FAIL asks for.
    is_enclosed = outcome.code != client::Code::sqlite_constraint;
  }
  if (!is_enclosed) {
    client::CallOptions options = call_options();
    if (statement.counters.none()) options.read_bytes_max = kHeldResultBytesMax;
    outcome = stream_->run(
        statement, [&](client::StatementResult&& given) { result = std::move(given); }, options);
  }
  last_request_ = SteadyClock::now();
  follow_counters(before, alone.first(outcome ? 1 : 0));
  note_objects(alone);
  const bool lasts = !session_.settings.rqlite && session_.streams == StreamSupport::full;
  if (outcome) {
    if (lasts && statement.is_setting() &&
        !(was_in_transaction && statement.pragma == "foreign_keys"))
      client::set_pragma(session_.pragmas, statement);
    result.last_insert_rowid = counters_.last_insert_rowid;
    Shown(session_, statement)
        .add(result, std::chrono::duration<double>(last_request_ - start).count());
  } else {
    // Unless it is enclosed, the write has committed if only its result is too large.
    const bool has_run = outcome.code == client::Code::response_too_large && !is_read(statement);
    if (!was_in_transaction && (!has_run || is_enclosed) && gives_way(outcome, alone)) return false;
    session_.report_error(explain(outcome));
    if (stream_->state() == client::Stream::State::failed)
      session_.note("The transaction is over. Type ROLLBACK to go on.");
    if (was_in_transaction && !in_transaction() && outcome.kind != Outcome::Kind::unknown)
      session_.note("The transaction has been rolled back.");
    if (has_run && is_enclosed) session_.note("The statement has been rolled back.");
  }
  if (!lasts && !in_transaction()) {
    stream_.reset();
    counters_ = {};
  }
  return true;
}

Connection::Ran Connection::run(const ScriptTransaction& transaction,
                                StreamTransaction::Plan plan) {
  const std::span statements(transaction.statements);
  if (const Status ready = set_up(statements); !ready) {
    report(ready.error());
    return Ran::done;
  }
  const client::Counters before = stream_->counters();
  StreamTransaction sent(session_, *stream_, statements, plan, objects_name_time_);
  if (plan.commits && !transaction.only_reads()) session_.has_sent_write = true;
  Outcome outcome = sent.run(call_options());
  last_request_ = SteadyClock::now();
  note_objects(statements);
  if (sent.lacks_fixed_time()) return Ran::lacks_fixed_time;
  follow_counters(before, statements.first(sent.results().size()));
  // A request that sets PRAGMA foreign_keys has only the rows of the queries at its end.
  const bool would_drop_rows = !outcome && has_own_foreign_keys() &&
                               !transaction.prints_only_at_end() &&
                               (outcome.code == client::Code::response_too_large ||
                                std::ranges::any_of(statements, has_returning));
  if (!outcome && plan.commits && !would_drop_rows && gives_way(outcome, statements))
    return Ran::met_limit;
  for (const client::Statement& each : stream_->pragmas())
    if (each.pragma != "foreign_keys") client::set_pragma(session_.pragmas, each);
  if (!outcome && outcome.kind != Outcome::Kind::error) {
    session_.report_error(explain(outcome));
    return Ran::done;
  }
  Shown shown(session_, transaction);
  client::StatementResult count;
  for (const StreamTransaction::HeldResult& each : sent.results()) {
    count.changes = each.changes;
    shown.add(each.with_rows ? *each.with_rows : count);
  }
  if (!outcome) shown.add_error(explain(outcome));
  if (plan.commits || !outcome) shown.end_transaction();
  return Ran::done;
}

// Only this stream can have defined its objects, so no query has to ask for their text.
void Connection::note_objects(std::span<const client::Statement> run) {
  const auto defines_time = [](const client::Statement& each) {
    return !each.changes_rows && !is_read(each) && names_current_time(each.sql);
  };
  objects_name_time_ =
      has_objects() && (objects_name_time_ || std::ranges::any_of(run, defines_time));
}

// A stream has limits that a request lacks: the size of a result, the time of a transaction, and
// space for a key. A request also explains a missing permission, and follows a proxy's redirect.
bool Connection::gives_way(Outcome& outcome, std::span<const client::Statement> statements) {
  const bool only_reads = std::ranges::all_of(statements, is_read);
  const bool is_limit_of_streams =
      outcome.code.is_one_of({client::Code::response_too_large, client::Code::unauthorized,
                              client::Code::sqlite_auth, client::Code::not_lockstep,
                              client::Code::leader_too_old, client::Code::tls_refused}) ||
      (outcome.code == client::Code::sqlite_toobig && only_reads && has_objects()) ||
      (outcome.code == client::Code::transaction_timeout && outcome.reason == "limit") ||
      (outcome.code != client::Code::sqlite_constraint && lacks_room_for_key(outcome.message));
  if (!is_limit_of_streams || outcome.kind == Outcome::Kind::unknown || outcome.has_lost_objects ||
      needs_earlier_counters(statements) || (session_.is_query_only() && !only_reads) ||
      !lasting_temp_names(statements).empty())
    return false;
  const Result<TempObjects> objects = temp_objects();
  if (!objects) outcome.message += ". Then " + objects.error().text;
  return objects && !objects->may_be_used_by(statements);
}

// Returns the text of an error, and draws its consequences for the session.
std::string Connection::explain(const Outcome& outcome) {
  was_unavailable_ =
      outcome.code == client::Code::unavailable || outcome.kind == Outcome::Kind::unknown;
  if (outcome.kind == Outcome::Kind::unknown) knows_counters_ = false;
  std::string text = outcome.message;
  if (session_.settings.has_timeout && outcome.kind != Outcome::Kind::error &&
      outcome.met_silence) {
    if (outcome.kind == Outcome::Kind::cancelled) text += "; it was cancelled and had no effect";
    text += ". Raise -t, or leave it out";
  }
  if ((outcome.code == client::Code::response_too_large ||
       outcome.code == client::Code::sqlite_toobig) &&
      has_objects())
    text += ". A statement that uses TEMP objects or attached databases has a limit of 64 MiB";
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

Result<TempObjects> Connection::temp_objects() {
  TempObjects objects;
  if (!has_objects()) return objects;
  client::StatementResult found;
  const Outcome outcome = stream_->run(
      client::Statement(
          "SELECT lower(name), type IN ('trigger', 'view') FROM sqlite_temp_master UNION "
          "SELECT lower(name), 1 FROM pragma_database_list WHERE name NOT IN ('main', 'temp') "
          "UNION "
          "SELECT lower(name), 1 FROM pragma_table_list WHERE schema NOT IN ('main', 'temp') "
          "AND name NOT GLOB 'sqlite_*'"),
      [&](client::StatementResult&& result) { found = std::move(result); }, call_options());
  last_request_ = SteadyClock::now();
  if (!outcome) return fail(Errc::refused, explain(outcome));
  for (client::Row row;;) {
    TRY_ASSIGN(const bool has_row, found.rows.next(row));
    if (!has_row) return objects;
    objects.names.insert(row.front().bytes);
    objects.has_more_than_tables = objects.has_more_than_tables || row.back().bytes != "0";
  }
}

void Connection::remember(std::span<const client::Statement> statements) {
  // SQLite ignores foreign_keys inside a transaction.
  for (const client::Statement& each : statements)
    if (each.is_setting() && each.pragma != "foreign_keys") remember(each);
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
