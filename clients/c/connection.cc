#include "connection.h"

#include <ctime>
#include <utility>

#include "base/text/sql_tokens.h"
#include "options.h"
#include "process.h"
#include "shell_catalog.h"
#include "sqlite_shell.h"

namespace lockstep::library {
namespace {

// Like SQLite on a file, this sees the time zone of the last tzset().
bool process_is_in_utc() {
  constexpr std::time_t kSeason = 91L * 24 * 60 * 60;
  // glibc locks the time zone itself, but a concurrent fork() would leave that lock held in the
  // child, and the thread sanitizer cannot see it. Our lock has neither problem.
  const auto lock = lock_process();
  for (int season = 0; season < 4; ++season) {
    const std::time_t time = std::time(nullptr) + season * kSeason;
    std::tm local{};
    if (::localtime_r(&time, &local) == nullptr || local.tm_gmtoff != 0) return false;
  }
  return true;
}

}  // namespace

int refuse_call(sqlite3* db, const char* message, int code) {
  sqlite3_mutex_enter(sqlite3_db_mutex(db));
  const int reported = shim_report(db, code, message);
  sqlite3_mutex_leave(sqlite3_db_mutex(db));
  return reported;
}

void Connection::attach(sqlite3* db, Database& database, const char* path, bool is_read_only) {
  shim_adopt(db, new Connection(db, database, path, is_read_only),
             [](void* self) { delete static_cast<Connection*>(self); });
}

Connection::Connection(sqlite3* db, Database& database, const char* path, bool is_read_only)
    : db_(db),
      database_(database),
      is_read_only_(is_read_only),
      filename_(sqlite3_create_filename(path, "", "", 0, nullptr), sqlite3_free_filename),
      caller_(db, std::make_shared<Session>(database, is_read_only)) {
  if (!filename_) throw std::bad_alloc();
  const auto lock = lock_process();
  ::tzset();
}

// The destructor of `caller_` rolls the transaction back.
Connection::~Connection() {
  if (caller_.in_transaction()) call_rollback_hook();
}

int Connection::report(const Verdict& verdict) {
  if (!verdict.is_ok() && is_sqlite_shell()) note_shell_failure(verdict);
  return report(verdict.code, verdict.message.c_str());
}

// A remembered description goes through the session too, which makes the same checks for it.
int Connection::prepare(std::string_view sql, Statement::Use use, sqlite3_stmt*& handle) {
  clear_interrupt_if_idle();
  if (sql.size() > static_cast<std::size_t>(local_sqlite3_limit(db_, SQLITE_LIMIT_SQL_LENGTH, -1)))
    return report(SQLITE_TOOBIG, "statement too long");
  if (const Verdict checked = check_text(db_, sql, has_parser_limit); !checked.is_ok())
    return report(checked);
  if (is_blank(sql)) return report(SQLITE_OK);
  if (is_sqlite_shell()) {
    if (is_catalog_query(sql)) return prepare_catalog_query(db_, sql, handle);
    if (const auto substitute = shell_substitute(sql)) sql = keep(substitute->c_str());
  }
  Caller::Ticket ticket = 0;
  if (use != Statement::Use::script) {
    auto remote = translate(std::string(sql), filename(), is_read_only_);
    if (remote && !controls_transaction(*remote) && remote->kind != client::Statement::Kind::toggle)
      ticket = caller_.start(request_for(client::Statement::preparing(std::move(remote->sql))));
  }
  if (ticket == 0) return make_statement(sql, use, nullptr, handle);
  const Response description = caller_.finish(ticket);
  if (!description.verdict.is_ok()) return report(description.verdict);
  return make_statement(sql, use, &description, handle);
}

int Connection::make_statement(std::string_view sql, Statement::Use use,
                               const Response* description, sqlite3_stmt*& handle) {
  const std::string text(sql);
  auto remote = translate(text, filename(), is_read_only_);
  if (!remote) return report(cluster_error(remote.error().text));
  sqlite3_stmt* made = nullptr;
  if (const int code = shim_make_statement(db_, text.c_str(), controls_transaction(*remote), &made);
      code != SQLITE_OK)
    return code;
  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(made, local_sqlite3_finalize);
  auto statement = std::make_unique<Statement>(*this, made, *std::move(remote), use);
  if (description != nullptr) {
    shim_set_kind(made, description->result.is_read_only, explain_mode(sql));
    statement->set_description(description->result);
  }
  statements_.emplace(made, std::move(statement));
  handle = owned.release();
  return report(SQLITE_OK);
}

int Connection::forget(sqlite3_stmt* handle) {
  const int code = locked([&] { return statement(handle).finalize(); });
  shim_rewind(handle);
  statements_.erase(handle);
  return code;
}

Verdict Connection::obstacle(const client::Statement& statement) {
  if (const char* const hook = shim_callbacks(db_).hook)
    return cluster_error("a Lockstep cluster cannot call the hook that this program has set with " +
                         std::string(hook) +
                         "(). Remove the hook, and use triggers or the cluster's change feed");
  if (has_authorizer && !database_.settings.ignores_authorizer)
    return cluster_error(
        "a Lockstep cluster cannot call this program's authorizer. Remove it, or add the "
        "option ignore_authorizer after the addresses if it only guards files, as PHP's does");
  if (Verdict checked = check_options(db_, statement); !checked.is_ok()) return checked;
  if (std::exchange(has_set_rowid, false))
    return cluster_error(
        "the statement did not run, because sqlite3_set_last_insert_rowid() has no effect on a "
        "Lockstep cluster. Use RETURNING or sqlite3_changes()");
  return {};
}

Request Connection::request_for(client::Statement statement) {
  Request request{std::move(statement)};
  if (!process_is_in_utc()) request.own_names.insert(local_time_name());
  shim_visit_names(
      db_,
      [](void* found, const char* kind, const char* name) {
        static_cast<Names*>(found)->insert({kind, bare_name(name)});
      },
      &request.own_names);
  request.quotes_strings_in_ddl = is_option_on(db_, SQLITE_DBCONFIG_DQS_DDL);
  request.quotes_strings_in_dml = is_option_on(db_, SQLITE_DBCONFIG_DQS_DML);
  return request;
}

void Connection::call_rollback_hook() {
  const Callbacks callbacks = shim_callbacks(db_);
  if (callbacks.rollback != nullptr) callbacks.rollback(callbacks.rollback_argument);
}

void Connection::clear_interrupt_if_idle() {
  if (running_statements == 0) shim_clear_interrupt(db_);
}

const char* Connection::keep(const char* text) {
  return text == nullptr ? nullptr : kept_texts_.emplace(text).first->c_str();
}

}  // namespace lockstep::library
