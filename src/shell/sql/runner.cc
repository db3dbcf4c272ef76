#include "shell/sql/runner.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/utf8.h"
#include "client/stream/system_tables.h"
#include "shell/sql/committer.h"
#include "shell/sql/requests.h"
#include "shell/sql/temp_names.h"
#include "shell/util/input_file.h"
#include "shell/util/statement_text.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// A node takes no longer bodies.
constexpr std::size_t kTransactionBytesMax = 256u << 20;

// Empty: there is none.
std::string obstacle_in(std::string_view sql) {
  if (!is_valid_utf8(sql)) return std::string("the statement ") + kNotUtf8;
  return sql.contains('\0') ? "the statement has a zero byte, where SQLite would cut it off; if "
                              "the file is UTF-16, save it as UTF-8"
                            : "";
}

}  // namespace

bool Runner::run(const SplitStatement& text) {
  using enum client::Statement::Kind;
  const std::vector<std::string_view> tokens = first_tokens(text.sql);
  bool has_committed = false;
  const auto run_instead = [&](const std::string& sql) { has_committed |= run({sql, text.line}); };
  if (!is_typed() && internal_tables_.replace(text.sql, tokens, run_instead)) return has_committed;
  client::Statement statement = prepared(text.sql);
  // The node reports the syntax error, so the shell takes it for no more than a write.
  if (statement.is_malformed) statement.kind = write;
  const client::Statement::Kind kind = statement.kind;
  const bool may_commit = kind == commit || (kind == write && statement.pragma.empty());
  if (!in_transaction() && tokens.size() > 3 && statement.pragma == "defer_foreign_keys")
    session_.note(
        "Warning: PRAGMA defer_foreign_keys has no effect outside a transaction. Load an export "
        "that begins with it by .restore FILE.");
  const bool open = transaction_.has_value();
  const bool is_begin = kind == begin || kind == begin_deferred;
  const bool begins = !open && (is_begin || kind == savepoint);
  const bool ends = kind == commit || kind == rollback;
  const bool is_buffered = open || (begins && !is_typed());
  if (const auto obstacle = is_buffered ? "" : obstacle_in(text.sql); !obstacle.empty()) {
    session_.report_error(obstacle);
  } else if (connection_.in_transaction()) {
    connection_.run(statement);
  } else if (begins) {
    start(std::move(statement), text.line);
  } else if (ends && open) {
    end(kind == commit);
  } else if (ends) {
    session_.report_error("no transaction is active; start one with BEGIN");
  } else if (is_begin) {
    session_.report_error("cannot start a transaction within a transaction");
  } else if (open) {
    keep(std::move(statement), text.line);
  } else if (switches_foreign_keys(statement)) {
    connection_.remember(client::Statement(foreign_keys_pragma(statement.turns_on)));
  } else {
    run_alone(statement);
  }
  return may_commit && !in_transaction();
}

client::Statement Runner::prepared(const std::string& sql) const {
  const bool is_rqlite = session_.settings.rqlite || session_.streams == StreamSupport::none;
  return client::Statement(is_rqlite ? sql : client::without_system_tables(sql));
}

// A stream has neither .forcewrites nor the levels that read a node's own copy. It still gets the
// statements that depend on its state or change it.
bool Runner::wants_stream(std::span<const client::Statement> statements) const {
  const Settings& now = session_.settings;
  if (now.rqlite) return false;
  if (has_objects() || (!now.force_writes && now.level != "none" && now.level != "auto"))
    return true;
  return std::ranges::any_of(statements, [&](const client::Statement& each) {
    if (each.is_setting() || each.creates_objects ||
        client::find_pragma(session_.pragmas, each.pragma) != nullptr)
      return true;
    return now.force_writes ? session_.is_query_only() : !is_read(each) || each.counters.any();
  });
}

void Runner::run_alone(const client::Statement& statement) {
  const bool tries_stream = wants_stream({&statement, 1});
  if (tries_stream && connection_.run(statement)) return;
  if (creates_temp_object(statement.sql))
    return session_.report_error(
        "a TEMP object lasts for one request, so the next statement would not see it; create and "
        "use it between BEGIN and COMMIT");
  const std::uint64_t failures = session_.failures();
  const bool has_stream = tries_stream && session_.streams == StreamSupport::full;
  run_by_request(session_, statement, has_stream ? &connection_ : nullptr);
  if (session_.failures() == failures && statement.is_setting() && keeps_pragmas())
    connection_.remember(statement);
}

bool Runner::keeps_pragmas() const {
  return !session_.settings.rqlite && session_.streams != StreamSupport::none;
}

void Runner::release_output() {
  if (transaction_) transaction_->order.clear();
  if (const Status written = session_.output.release(); !written)
    session_.report_failure(written.error());
}

void Runner::abandon() {
  release_output();
  transaction_.reset();
  connection_.rollback();
}

void Runner::read(const std::string& sql) {
  const client::Statement query(sql);
  if ((connection_.in_transaction() || wants_stream({&query, 1})) && connection_.run(query)) return;
  read_by_request(session_, query);
}

void Runner::start(client::Statement statement, std::uint64_t line) {
  if (is_typed() && connection_.begin_typed(statement)) {
    if (in_transaction())
      session_.note(
          "From its first write until it ends, this transaction blocks all other writes.");
    return;
  }
  transaction_.emplace().order = ResultOrder(session_.output);
  if (is_typed())
    session_.note("Statements are buffered until COMMIT, and then run as one transaction.");
  if (statement.kind != client::Statement::Kind::savepoint) return;
  std::string name = savepoint_of(statement.sql);
  keep(std::move(statement), line);
  transaction_->savepoints = {std::move(name)};
}

void Runner::keep(client::Statement statement, std::uint64_t line) {
  ScriptTransaction& transaction = *transaction_;
  transaction.bytes += statement.sql.size();
  if (const std::string obstacle = obstacle_in(statement.sql); !obstacle.empty()) spoil(obstacle);
  if (transaction.bytes > kTransactionBytesMax && !transaction.is_spoilt)
    spoil(
        "the transaction exceeds the request limit of 256 MiB; split it, or use .restore for a "
        "dump");
  const bool is_last = follow_savepoints(statement);
  if (!is_last) transaction.order.note_statement(session_.output);
  if (!transaction.is_spoilt) {
    const std::size_t index = transaction.statements.size();
    if (transaction.add(std::move(statement), line, session_.place) && !is_typed())
      transaction.order.reserve(session_, index);
  }
  if (is_last) end(true);
}

// Returns true if the statement releases the savepoint that has begun the transaction.
bool Runner::follow_savepoints(const client::Statement& statement) {
  using enum client::Statement::Kind;
  std::vector<std::string>& open = transaction_->savepoints;
  if (open.empty()) return false;
  if (statement.kind == savepoint) open.push_back(savepoint_of(statement.sql));
  if (statement.kind != release && statement.kind != rollback_to) return false;
  const auto named = std::find(open.rbegin(), open.rend(), savepoint_of(statement.sql));
  if (named != open.rend())
    open.erase(named.base() - (statement.kind == release ? 1 : 0), open.end());
  return open.empty();
}

void Runner::miss_statements() {
  if (transaction_) transaction_->is_spoilt = true;
}

Status Runner::check_outside() {
  miss_statements();
  if (in_transaction()) return fail(Errc::invalid, "this command cannot run inside a transaction");
  if (session_.is_query_only())
    return fail(Errc::invalid, "attempt to write a readonly database; turn PRAGMA query_only off");
  return {};
}

Status Runner::check_no_object_for(const std::string& table) {
  TRY_ASSIGN(const bool has_object, connection_.has_object_for(table));
  if (!has_object) return {};
  return fail(Errc::invalid, quoted_name(table) +
                                 " is temporary or has a TEMP trigger, which this command cannot "
                                 "see; use an ordinary table, and drop it afterwards");
}

void Runner::spoil(std::string_view why) {
  transaction_->is_spoilt = true;
  transaction_->statements.clear();
  session_.report_error(why);
}

void Runner::end(bool commits) {
  if (transaction_->order.is_captured(session_.output)) release_output();
  const ScriptTransaction transaction = *std::exchange(transaction_, std::nullopt);
  if (commits) {
    commit(transaction);
  } else {
    roll_back(transaction);
  }
  release_output();
}

// Returns whether the transaction runs with a stream.
Result<bool> Runner::prepare(const ScriptTransaction& transaction) {
  if (!wants_stream(transaction.statements)) return false;
  return connection_.prepare(transaction.statements);
}

void Runner::commit(const ScriptTransaction& transaction) {
  if (transaction.is_spoilt)
    return session_.report_error(
        "the transaction was discarded because of an earlier error; nothing was changed");
  const std::span statements(transaction.statements);
  if (statements.empty()) return;
  const std::uint64_t failures = session_.failures();
  const bool is_dump =
      std::ranges::any_of(statements, fills_internal_table, &client::Statement::sql);
  const Result<bool> has_stream = is_dump ? false : prepare(transaction);
  if (!has_stream) return session_.report_failure(has_stream.error());
  if (*has_stream) {
    const Result<TempObjects> objects = connection_.temp_objects();
    if (!objects) return session_.report_failure(objects.error());
    warn_of_earlier_tables(transaction, *objects);
    Committer(session_, connection_, transaction, *objects).run();
    if (session_.failures() != failures) stop_if_tables_are_exposed(statements);
    return;
  }
  if (!is_dump) {
    commit_by_request(session_, transaction);
  } else if (const Status loaded = load_dump(transaction); !loaded) {
    session_.report_failure(loaded.error());
  }
  if (session_.failures() == failures && keeps_pragmas()) connection_.remember(statements);
}

// A script for release 0.5.0 expects each of its transactions to begin without TEMP tables.
void Runner::warn_of_earlier_tables(const ScriptTransaction& transaction,
                                    const TempObjects& objects) {
  for (const std::string& name : objects.found_by(transaction.statements))
    if (reported_tables_.insert(name).second)
      session_.note("Warning: the TEMP table " + quoted_name(name) +
                    " exists from before this transaction, so IF NOT EXISTS keeps its rows. To "
                    "begin with an empty table, drop it first.");
}

Status Runner::load_dump(const ScriptTransaction& transaction) {
  TRY(check_outside());
  if (has_objects()) {
    std::set<std::string> tables;
    for (const client::Statement& each : transaction.statements)
      tables.insert(TableAction::of(first_tokens(each.sql)).table);
    for (const std::string& table : tables)
      if (!table.starts_with("sqlite_")) TRY(check_no_object_for(table));
  }
  return commit_as_dump(session_, transaction);
}

// In sqlite3, the TEMP tables of a transaction with an error would still hide their namesakes.
void Runner::stop_if_tables_are_exposed(std::span<const client::Statement> failed) {
  for (const std::string& name : lasting_temp_names(failed)) {
    if (session_.has_lost_objects || session_.settings.bail) return;
    const auto namesakes = session_.rows_of(
        "SELECT 1 FROM sqlite_master WHERE name = " + literal(name) + " COLLATE NOCASE");
    if (namesakes && namesakes->empty()) continue;
    session_.has_lost_objects = true;
    session_.report_error("the TEMP object " + quoted_name(name) +
                          " was rolled back. The rest of the input is skipped, because it could "
                          "change another table of that name");
  }
}

// The transaction runs only if it would print rows or set a PRAGMA, as a trial run does.
void Runner::roll_back(const ScriptTransaction& transaction) {
  const bool leaves_a_trace = std::ranges::any_of(transaction.statements, [](const auto& each) {
    return is_read(each) || each.is_setting() || has_returning(each);
  });
  if (!leaves_a_trace || transaction.is_spoilt) return;
  const Result<bool> has_stream = prepare(transaction);
  if (!has_stream) return session_.report_failure(has_stream.error());
  if (*has_stream) connection_.run(transaction, {.commits = false});
}

void Runner::finish() {
  if (!in_transaction()) return;
  abandon();
  session_.report_error(
      "the input ended before COMMIT; nothing was changed by the open transaction");
}

}  // namespace lockstep::shell
