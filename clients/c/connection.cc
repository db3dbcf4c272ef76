#include "connection.h"

#include <ctime>
#include <utility>

#include "client/stream/sql_tokens.h"
#include "process.h"

namespace lockstep::library {
namespace {

bool process_is_in_utc() {
  constexpr std::time_t kSeason = 91L * 24 * 60 * 60;
  // glibc locks the time zone itself, but a concurrent fork() would leave that lock held in the
  // child, and the thread sanitizer cannot see it. Our lock has neither problem.
  const auto lock = lock_process();
  ::tzset();
  for (int season = 0; season < 4; ++season) {
    const std::time_t time = std::time(nullptr) + season * kSeason;
    std::tm local{};
    if (::localtime_r(&time, &local) == nullptr || local.tm_gmtoff != 0) return false;
  }
  return true;
}

bool controls_transaction(const client::Statement& statement) {
  using enum client::Statement::Kind;
  return statement.kind != read && statement.kind != write && !statement.is_setting();
}

bool is_option_on(sqlite3* db, int option) {
  int is_on = 0;
  local_sqlite3_db_config(db, option, -1, &is_on);
  return is_on != 0;
}

}  // namespace

void Connection::attach(sqlite3* db, Database& database, const char* path, bool is_read_only) {
  shim_adopt(db, new Connection(db, database, path, is_read_only),
             [](void* self) { delete static_cast<Connection*>(self); });
}

Connection::Connection(sqlite3* db, Database& database, const char* path, bool is_read_only)
    : db_(db),
      database_(database),
      is_read_only_(is_read_only),
      is_in_utc_(process_is_in_utc()),
      filename_(sqlite3_create_filename(path, "", "", 0, nullptr), sqlite3_free_filename),
      caller_(db, std::make_shared<Session>(database, is_read_only)) {
  if (!filename_) throw std::bad_alloc();
}

// Nothing is cached, because another process may have changed the schema.
int Connection::prepare(std::string_view sql, Statement::Use use, sqlite3_stmt*& handle) {
  clear_interrupt_if_idle();
  if (sql.size() > static_cast<std::size_t>(local_sqlite3_limit(db_, SQLITE_LIMIT_SQL_LENGTH, -1)))
    return report(SQLITE_TOOBIG, "statement too long");
  if (is_blank(sql)) return report(SQLITE_OK);
  Caller::Ticket ticket = 0;
  if (use != Statement::Use::script) {
    auto remote = translate(std::string(sql), filename(), is_read_only_);
    if (remote && !controls_transaction(*remote) && remote->kind != client::Statement::Kind::toggle)
      ticket = caller_.start({client::Statement::describing(std::move(remote->sql)), own_names()});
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
  if (!remote) return report(SQLITE_ERROR, remote.error().text.c_str());
  sqlite3_stmt* made = nullptr;
  if (const int code = shim_make_statement(db_, text.c_str(), controls_transaction(*remote), &made);
      code != SQLITE_OK)
    return code;
  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(made, local_sqlite3_finalize);
  auto statement = std::make_unique<Statement>(*this, made, *std::move(remote), use);
  if (description != nullptr) {
    shim_set_kind(made, description->result.is_read_only, explain_mode(sql));
    statement->set_columns(description->result.columns);
  }
  statements_.emplace(made, std::move(statement));
  handle = owned.release();
  return report(SQLITE_OK);
}

int Connection::forget(sqlite3_stmt* handle) {
  const int code = locked([&] { return statement(handle).reset(); });
  shim_rewind(handle);
  statements_.erase(handle);
  return code;
}

Verdict Connection::obstacle() {
  if (const char* const hook = shim_callbacks(db_).hook)
    return {SQLITE_ERROR,
            "a Lockstep cluster cannot call the hook that this program has set with " +
                std::string(hook) +
                "(). Remove the hook, and use triggers or the cluster's change feed"};
  if (has_authorizer && !database_.settings.ignores_authorizer)
    return {SQLITE_ERROR,
            "a Lockstep cluster cannot call this program's authorizer. Remove it, or add the "
            "option ignore_authorizer after the addresses if it only guards files, as PHP's does"};
  if (!is_option_on(db_, SQLITE_DBCONFIG_ENABLE_TRIGGER) ||
      !is_option_on(db_, SQLITE_DBCONFIG_ENABLE_VIEW))
    return {SQLITE_ERROR,
            "a Lockstep cluster cannot disable triggers or views for a connection. Enable them "
            "again, and drop those that must not run"};
  if (is_option_on(db_, SQLITE_DBCONFIG_RESET_DATABASE))
    return {SQLITE_ERROR,
            "SQLITE_DBCONFIG_RESET_DATABASE does not empty a Lockstep cluster. Turn it off, and "
            "drop the tables"};
  if (std::exchange(has_set_rowid, false))
    return {SQLITE_ERROR,
            "the statement did not run, because sqlite3_set_last_insert_rowid() has no effect on a "
            "Lockstep cluster. Use RETURNING or sqlite3_changes()"};
  return {};
}

Names Connection::own_names() {
  Names names;
  if (!is_in_utc_) names.insert(local_time_name());
  shim_visit_names(
      db_,
      [](void* found, const char* kind, const char* name) {
        static_cast<Names*>(found)->insert({kind, client::bare_name(name)});
      },
      &names);
  return names;
}

void Connection::clear_interrupt_if_idle() {
  if (running_statements == 0) shim_clear_interrupt(db_);
}

const char* Connection::keep(const char* text) {
  return text == nullptr ? nullptr : kept_texts_.emplace(text).first->c_str();
}

}  // namespace lockstep::library
