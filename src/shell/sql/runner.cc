#include "shell/sql/runner.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/utf8.h"
#include "client/stream/system_tables.h"
#include "shell/sql/requests.h"
#include "shell/sql/temp_names.h"
#include "shell/util/input_file.h"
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

void Runner::run(const Statement& statement) {
  const Kind kind = kind_of(statement.sql);
  const bool open = transaction_.has_value();
  const bool is_typed = session_.settings.interactive && session_.place.empty();
  const std::vector<std::string_view> tokens = first_tokens(statement.sql);
  const auto run_instead = [&](const std::string& sql) { run({sql, statement.line}); };
  if (!is_typed && internal_tables_.replace(statement.sql, tokens, run_instead)) return;
  if (!in_transaction() && tokens.size() > 3 && same_word(tokens[1], "defer_foreign_keys"))
    session_.note(
        "Warning: PRAGMA defer_foreign_keys has no effect outside a transaction. Load an export "
        "that begins with it by .restore FILE.");
  const bool begins = !open && (kind == Kind::begin || kind == Kind::savepoint);
  const bool is_buffered = open || (begins && !is_typed);
  if (const auto obstacle = is_buffered ? "" : obstacle_in(statement.sql); !obstacle.empty()) {
    session_.report_error(obstacle);
  } else if (connection_.in_transaction()) {
    connection_.run(prepared(statement.sql));
  } else if (begins) {
    begin(statement, kind, is_typed);
  } else if (kind == Kind::commit && open) {
    commit();
  } else if (kind == Kind::rollback && open) {
    roll_back();
  } else if (kind == Kind::commit || kind == Kind::rollback) {
    session_.report_error("no transaction is active; start one with BEGIN");
  } else if (kind == Kind::begin) {
    session_.report_error("cannot start a transaction within a transaction");
  } else if (open) {
    keep(statement, kind);
  } else if (kind == Kind::foreign_keys_on || kind == Kind::foreign_keys_off) {
    connection_.remember(client::Statement(foreign_keys_pragma(kind == Kind::foreign_keys_on)));
  } else {
    run_alone(prepared(statement.sql));
  }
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
  if (wants_stream({&statement, 1}) && connection_.run(statement)) return;
  if (creates_temp_object(statement.sql))
    return session_.report_error(
        "a TEMP object lasts for one request, so the next statement would not see it; create and "
        "use it between BEGIN and COMMIT");
  const std::uint64_t failures = session_.failures();
  run_by_request(session_, statement);
  if (session_.failures() == failures) remember_pragmas({&statement, 1});
}

void Runner::remember_pragmas(std::span<const client::Statement> statements) {
  if (session_.settings.rqlite || session_.streams == StreamSupport::none) return;
  for (const client::Statement& each : statements)
    if (each.is_setting()) connection_.remember(each);
}

void Runner::abandon() {
  transaction_.reset();
  connection_.rollback();
}

void Runner::read(const std::string& sql) {
  const client::Statement query(sql);
  if ((connection_.in_transaction() || wants_stream({&query, 1})) && connection_.run(query)) return;
  read_by_request(session_, query);
}

void Runner::begin(const Statement& statement, Kind kind, bool is_typed) {
  if (is_typed && connection_.begin_typed(client::Statement(statement.sql))) {
    if (in_transaction())
      session_.note(
          "From its first write until it ends, this transaction blocks all other writes.");
    return;
  }
  transaction_.emplace();
  if (is_typed)
    session_.note("Statements are buffered until COMMIT, and then run as one transaction.");
  if (kind != Kind::savepoint) return;
  keep(statement, kind);
  transaction_->savepoints = {savepoint_of(statement.sql)};
}

void Runner::keep(const Statement& statement, Kind kind) {
  const std::string& sql = statement.sql;
  transaction_->bytes += sql.size();
  if (const std::string obstacle = obstacle_in(sql); !obstacle.empty()) spoil(obstacle);
  if (transaction_->bytes > kTransactionBytesMax && !transaction_->is_spoilt)
    spoil(
        "the transaction exceeds the request limit of 256 MiB; split it, or use .restore for a "
        "dump");
  if (!transaction_->is_spoilt) {
    transaction_->statements.push_back(prepared(sql));
    transaction_->lines.push_back(statement.line);
    transaction_->places.push_back(session_.place);
  }
  std::vector<std::string>& open = transaction_->savepoints;
  if (open.empty()) return;
  if (kind == Kind::savepoint) open.push_back(savepoint_of(sql));
  if (kind != Kind::release && kind != Kind::rollback_to) return;
  const auto named = std::find(open.rbegin(), open.rend(), savepoint_of(sql));
  if (named != open.rend()) open.erase(named.base() - (kind == Kind::release ? 1 : 0), open.end());
  if (open.empty()) commit();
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

void Runner::commit() {
  ScriptTransaction transaction = *std::exchange(transaction_, std::nullopt);
  if (transaction.is_spoilt)
    return session_.report_error(
        "the transaction was discarded because of an earlier error; nothing was changed");
  std::vector<client::Statement>& statements = transaction.statements;
  if (statements.empty()) return;
  const std::uint64_t failures = session_.failures();
  if (std::ranges::any_of(statements, fills_internal_table, &client::Statement::sql)) {
    if (const Status loaded = load_dump(transaction); !loaded)
      session_.report_failure(loaded.error());
  } else if (wants_stream(statements) && connection_.run(transaction, true)) {
    if (session_.failures() != failures) stop_if_tables_are_exposed(statements);
    return;
  } else {
    commit_by_request(session_, transaction);
  }
  // SQLite ignores this PRAGMA inside a transaction.
  std::erase_if(statements, [](const auto& each) { return each.pragma == "foreign_keys"; });
  if (session_.failures() == failures) remember_pragmas(statements);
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
void Runner::roll_back() {
  const ScriptTransaction transaction = *std::exchange(transaction_, std::nullopt);
  const bool leaves_a_trace = std::ranges::any_of(transaction.statements, [](const auto& each) {
    return is_read(each) || each.is_setting() || has_returning(each.sql);
  });
  if (leaves_a_trace && !transaction.is_spoilt && wants_stream(transaction.statements))
    connection_.run(transaction, false);
}

void Runner::finish() {
  if (!in_transaction()) return;
  abandon();
  session_.report_error(
      "the input ended before COMMIT; nothing was changed by the open transaction");
}

}  // namespace lockstep::shell
