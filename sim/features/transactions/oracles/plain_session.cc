#include "sim/features/transactions/oracles/plain_session.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"

namespace lockstep::sim::hrana {
namespace {

using OwnedStatement = std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)>;

Outcome failure_of(int code, std::string message = {}) {
  constexpr auto kNames =
      std::to_array<std::pair<int, const char*>>({{SQLITE_ERROR, "SQLITE_ERROR"},
                                                  {SQLITE_LOCKED, "SQLITE_LOCKED"},
                                                  {SQLITE_READONLY, "SQLITE_READONLY"},
                                                  {SQLITE_CONSTRAINT, "SQLITE_CONSTRAINT"},
                                                  {SQLITE_MISMATCH, "SQLITE_MISMATCH"},
                                                  {SQLITE_MISUSE, "SQLITE_MISUSE"},
                                                  {SQLITE_RANGE, "SQLITE_RANGE"}});
  const auto* const name = std::ranges::find(kNames, code, &std::pair<int, const char*>::first);
  return {.status = Outcome::Status::error,
          .code = name == kNames.end() ? std::to_string(code) : name->second,
          .message = std::move(message)};
}

struct Binder {
  sqlite3_stmt* statement;
  int at;

  void operator()(wire::Null) const { sqlite3_bind_null(statement, at); }
  void operator()(std::int64_t value) const { sqlite3_bind_int64(statement, at, value); }
  void operator()(double value) const { sqlite3_bind_double(statement, at, value); }
  void operator()(const std::string& value) const {
    sqlite3_bind_text64(statement, at, value.c_str(), value.size(), SQLITE_STATIC, SQLITE_UTF8);
  }
  void operator()(const sql::Bytes& blob) const {
    sqlite3_bind_blob64(statement, at, blob.value.c_str(), blob.value.size(), SQLITE_STATIC);
  }
};

// Returns false unless each parameter has an argument, and each argument a parameter.
bool bind_arguments(sqlite3_stmt* statement, const std::vector<Argument>& arguments) {
  const int count = sqlite3_bind_parameter_count(statement);
  std::vector<bool> is_bound(static_cast<std::size_t>(count));
  int next = 0;
  for (const Argument& each : arguments) {
    int at = each.name.empty() ? ++next : 0;
    for (const char* prefix : {"", ":", "@", "$"})
      if (at == 0) at = sqlite3_bind_parameter_index(statement, (prefix + each.name).c_str());
    if (at == 0 || at > count) return false;
    std::visit(Binder{statement, at}, each.value);
    is_bound[static_cast<std::size_t>(at - 1)] = true;
  }
  return std::ranges::find(is_bound, false) == is_bound.end();
}

std::string columns_of(sqlite3_stmt* statement) {
  std::string text;
  for (int i = 0; i < sqlite3_column_count(statement); ++i) {
    const char* const type = sqlite3_column_decltype(statement, i);
    text +=
        fmt::format("{} {};", sqlite3_column_name(statement, i), type == nullptr ? "null" : type);
  }
  return text;
}

bool is_insert_update_or_delete(sqlite3_stmt* statement, std::string_view sql) {
  constexpr std::array kWords = {"INSERT", "UPDATE", "DELETE", "REPLACE", "WITH"};
  return sqlite3_stmt_readonly(statement) == 0 &&
         std::ranges::any_of(kWords, [sql](const char* word) { return sql.starts_with(word); });
}

std::string text_of_value(sqlite3_value* value) {
  // Reading a value as text would convert the one that SQLite is about to store.
  sqlite3_value* const copy = sqlite3_value_dup(value);
  const int type = sqlite3_value_type(copy);
  const auto* const bytes = static_cast<const char*>(sqlite3_value_blob(copy));
  std::string text =
      fmt::format(" {}:{}", type, std::string_view(bytes, bytes + sqlite3_value_bytes(copy)));
  sqlite3_value_free(copy);
  return text;
}

void trace_row(void* context, sqlite3* db, int action, const char*, const char* table,
               sqlite3_int64 old_rowid, sqlite3_int64 new_rowid) {
  std::string& text = *static_cast<std::string*>(context);
  const bool hides_rowid = action == SQLITE_INSERT && std::string_view(table) == kEventTable;
  text += fmt::format("\n{} {}", action, table);
  if (!hides_rowid) text += fmt::format(" {} {}", old_rowid, new_rowid);
  for (int column = hides_rowid ? 1 : 0; column < sqlite3_preupdate_count(db); ++column) {
    sqlite3_value* value = nullptr;
    if (action != SQLITE_INSERT && sqlite3_preupdate_old(db, column, &value) == SQLITE_OK)
      text += text_of_value(value);
    if (action != SQLITE_DELETE && sqlite3_preupdate_new(db, column, &value) == SQLITE_OK)
      text += text_of_value(value);
  }
}

// SQLite has no PRAGMA for these settings. The statement ends with " = 0" or " = 1".
Outcome set_quoting(sqlite3* db, const std::string& sql) {
  const bool is_ddl = sql.contains("_ddl");
  int is_on = 0;
  sqlite3_db_config(db, is_ddl ? SQLITE_DBCONFIG_DQS_DDL : SQLITE_DBCONFIG_DQS_DML,
                    sql.ends_with('1') ? 1 : 0, &is_on);
  return {.status = Outcome::Status::ok,
          .columns = is_ddl ? "lockstep_dqs_ddl null;" : "lockstep_dqs_dml null;",
          .rows = {{std::to_string(is_on)}},
          .affected = "0"};
}

}  // namespace

// Small pages make the copies of the database cheap.
PlainSession::PlainSession(bool foreign_keys) : foreign_keys_(foreign_keys) {
  CHECK(run({.sql = "PRAGMA page_size=1024"}).is_ok());
  sqlite3_db_config(sqlite_.handle(), SQLITE_DBCONFIG_ENABLE_FKEY, foreign_keys ? 1 : 0, nullptr);
}

void PlainSession::inherit(const PlainSession& other) {
  for (const auto& [name, sql] : other.pragmas_)
    CHECK(run({.role = Role::setting, .sql = sql}).is_ok());
  set_last_rowid(other.last_rowid());
}

std::string PlainSession::file() {
  return sqlite_.file();
}

// Deserializing into this connection would detach its TEMP triggers from their tables.
void PlainSession::load(const std::string& file, PlainSession& staging) {
  sqlite3* const source = staging.sqlite_.handle();
  auto* const bytes = reinterpret_cast<unsigned char*>(const_cast<char*>(file.data()));
  CHECK(sqlite3_deserialize(source, "main", bytes, std::ssize(file), std::ssize(file),
                            SQLITE_DESERIALIZE_READONLY) == SQLITE_OK);
  sqlite3_backup* const copy = sqlite3_backup_init(sqlite_.handle(), "main", source, "main");
  CHECK(copy != nullptr);
  CHECK(sqlite3_backup_step(copy, -1) == SQLITE_DONE);
  CHECK(sqlite3_backup_finish(copy) == SQLITE_OK);
  // The next call would otherwise read the schema of `file`, which may be gone by then.
  CHECK(sqlite3_deserialize(source, "main", nullptr, 0, 0, SQLITE_DESERIALIZE_READONLY) ==
        SQLITE_OK);
}

Outcome PlainSession::run(const Statement& statement, const KeyChoice& choice) {
  sqlite3* const db = sqlite_.handle();
  if (statement.sql.starts_with("PRAGMA lockstep_dqs_")) return set_quoting(db, statement.sql);
  const char* rest = statement.role == Role::begin_read_only ? "BEGIN" : statement.sql.c_str();
  sqlite3_stmt* prepared = nullptr;
  int code = sqlite3_prepare_v2(db, rest, -1, &prepared, &rest);
  const OwnedStatement owned(prepared, &sqlite3_finalize);
  if (code != SQLITE_OK) return failure_of(code, sqlite3_errmsg(db));
  Outcome outcome{.status = Outcome::Status::ok, .affected = "0"};
  if (std::string_view(rest).find_first_not_of("; \n") != std::string_view::npos)
    return failure_of(SQLITE_MISUSE);
  if (prepared == nullptr) return outcome;
  if (!bind_arguments(prepared, statement.arguments)) return failure_of(SQLITE_RANGE);
  while ((code = step_with_keys(prepared, choice)) == SQLITE_ROW) {
    std::vector<std::string>& row = outcome.rows.emplace_back();
    for (int i = 0; i < sqlite3_column_count(prepared); ++i)
      row.push_back(literal_of(plain_cell(prepared, i)));
  }
  if (code != SQLITE_DONE) return failure_of(code, sqlite3_errmsg(db));
  // The settings that clients change inside a transaction end with it, or have no effect there.
  if (statement.role == Role::setting && is_autocommit() && !statement.sql.contains("defer_"))
    pragmas_[statement.sql.substr(0, statement.sql.find_first_of(" =", sizeof "PRAGMA"))] =
        statement.sql;
  outcome.columns = columns_of(prepared);
  if (is_insert_update_or_delete(prepared, statement.sql) && sqlite3_changes64(db) > 0) {
    outcome.affected = std::to_string(sqlite3_changes64(db));
    if (statement.inserts() || last_rowid() != 0) outcome.rowid = std::to_string(last_rowid());
  }
  return outcome;
}

Outcome PlainSession::describe(const std::string& sql) {
  sqlite3_stmt* prepared = nullptr;
  const int code = sqlite3_prepare_v2(sqlite_.handle(), sql.c_str(), -1, &prepared, nullptr);
  const OwnedStatement owned(prepared, &sqlite3_finalize);
  if (code != SQLITE_OK) return failure_of(code, sqlite3_errmsg(sqlite_.handle()));
  std::string text = columns_of(prepared);
  for (int i = 1; i <= sqlite3_bind_parameter_count(prepared); ++i) {
    const char* const name = sqlite3_bind_parameter_name(prepared, i);
    text += fmt::format(" parameter {};", name == nullptr ? "null" : name);
  }
  text += fmt::format(" explain {}; read-only {}", sqlite3_stmt_isexplain(prepared) != 0,
                      sqlite3_stmt_readonly(prepared) != 0);
  return {.status = Outcome::Status::ok, .columns = std::move(text)};
}

std::vector<PlainSession::Origin> PlainSession::origins(const std::string& sql) {
  sqlite3_stmt* prepared = nullptr;
  sqlite3_prepare_v2(sqlite_.handle(), sql.c_str(), -1, &prepared, nullptr);
  const OwnedStatement owned(prepared, &sqlite3_finalize);
  const auto or_null = [](const char* name) { return name == nullptr ? "null" : name; };
  std::vector<Origin> all;
  all.reserve(static_cast<std::size_t>(sqlite3_column_count(prepared)));
  for (int i = 0; i < sqlite3_column_count(prepared); ++i)
    all.push_back({.database = or_null(sqlite3_column_database_name(prepared, i)),
                   .table = or_null(sqlite3_column_table_name(prepared, i)),
                   .column = or_null(sqlite3_column_origin_name(prepared, i))});
  return all;
}

int PlainSession::extended_code() const {
  return sqlite3_extended_errcode(sqlite_.handle());
}

std::int64_t PlainSession::changes() const {
  return sqlite3_changes64(sqlite_.handle());
}

std::int64_t PlainSession::total_changes() const {
  return sqlite3_total_changes64(sqlite_.handle());
}

bool PlainSession::is_autocommit() {
  return sqlite3_get_autocommit(sqlite_.handle()) != 0;
}

void PlainSession::roll_back() {
  if (!is_autocommit()) CHECK(run({.sql = "ROLLBACK"}).is_ok());
}

std::int64_t PlainSession::last_rowid() const {
  return sqlite3_last_insert_rowid(sqlite_.handle());
}

void PlainSession::set_last_rowid(std::int64_t rowid) {
  sqlite3_set_last_insert_rowid(sqlite_.handle(), rowid);
}

void PlainSession::trace_changes(std::string& trace) {
  sqlite3_preupdate_hook(sqlite_.handle(), &trace_row, &trace);
}

std::uint32_t PlainSession::root_page(const std::string& table) {
  const Outcome found = run({.sql = "SELECT rootpage FROM main.sqlite_schema WHERE name = ?",
                             .arguments = {{"", table}}});
  return found.rows.empty() ? 0
                            : static_cast<std::uint32_t>(std::stoul(found.rows.front().front()));
}

std::set<std::int64_t> PlainSession::rowids(const std::string& table) {
  std::set<std::int64_t> all;
  const Outcome found = run({.sql = "SELECT rowid FROM main." + table});
  for (const auto& row : found.rows) all.insert(std::stoll(row.front()));
  return all;
}

}  // namespace lockstep::sim::hrana
