#include "sql/sandbox/authorizer.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/bugs.h"
#include "sql/extensions.h"
#include "sql/limits/meter.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/util/nesting.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

using namespace std::string_view_literals;

constexpr std::array kModules = {"dbstat"sv,  "fts3"sv,     "fts3tokenize"sv, "fts4"sv,
                                 "fts4aux"sv, "fts5"sv,     "fts5vocab"sv,    "geopoly"sv,
                                 "rtree"sv,   "rtree_i32"sv};

bool is_in(const auto& list, std::string_view name) {
  return std::ranges::find(list, name) != list.end();
}

std::string_view view(const char* text) {
  return text == nullptr ? ""sv : std::string_view(text);
}

std::string_view altered_table(int code, std::string_view first, std::string_view second) {
  if (code == SQLITE_DROP_TABLE || code == SQLITE_DROP_VIEW || code == SQLITE_DROP_VTABLE)
    return first;
  const bool is_second =
      code == SQLITE_ALTER_TABLE || code == SQLITE_DROP_INDEX || code == SQLITE_DROP_TRIGGER;
  return is_second ? second : ""sv;
}

bool has_active_statement(sqlite3* db) {
  sqlite3_stmt* statement = sqlite3_next_stmt(db, nullptr);
  while (statement != nullptr && sqlite3_stmt_busy(statement) == 0)
    statement = sqlite3_next_stmt(db, statement);
  return statement != nullptr;
}

}  // namespace

Authorizer::Authorizer(sqlite3* db) : db_(db) {
  sqlite3_set_authorizer(db, &Authorizer::callback, this);
}

void Authorizer::begin_statement(std::string first_word) {
  first_word_ = std::move(first_word);
  pragma_.clear();
  setting_.clear();
  schema_table_.clear();
  refusal_.clear();
  refused_change_ = false;
  collects_names_ = false;
  names_.clear();
  depth_ = 0;
  definitions_.clear();
}

int Authorizer::callback(void* self, int code, const char* first, const char* second,
                         const char* database, const char* /*trigger*/) {
  auto& authorizer = *static_cast<Authorizer*>(self);
  const Action action{.code = code,
                      .first = view(first),
                      .second = view(second),
                      .has_first = first != nullptr,
                      .has_second = second != nullptr,
                      .database = view(database)};
  if (authorizer.collects_names_) authorizer.add_names(action);
  return authorizer.decide(action);
}

void Authorizer::add_names(const Action& action) {
  constexpr std::size_t kNamesBytesMax = 4096;
  // The arguments of these are a client's values.
  if (action.code == SQLITE_PRAGMA || action.code == SQLITE_ATTACH) return;
  if (names_.size() + action.first.size() + action.second.size() > kNamesBytesMax) return;
  // SQLite asks about one column after the other, mostly of the first table.
  const bool has_table = names_.starts_with(action.first) && names_[action.first.size()] == '\0';
  if (!action.first.empty() && !has_table) names_.append(action.first).push_back('\0');
  if (!action.second.empty()) names_.append(action.second).push_back('\0');
}

int Authorizer::refuse(std::string why) {
  if (refusal_.empty()) refusal_ = std::move(why);
  return SQLITE_DENY;
}

int Authorizer::refuse_too_deep() {
  refuse(kNestedTooDeeply);
  return SQLITE_AUTH;
}

// SQLite asks while it resolves names, before it substitutes these expressions into one another.
bool Authorizer::add_depth(const Action& action) {
  std::string_view table;
  if (action.code == SQLITE_READ || action.code == SQLITE_INSERT || action.code == SQLITE_UPDATE ||
      action.code == SQLITE_DELETE)
    table = action.first;
  else if (action.code == SQLITE_ALTER_TABLE || action.code == SQLITE_CREATE_INDEX)
    table = action.second;
  else
    return true;
  // DROP is how a user gets rid of such an object.
  if (first_word_ == "drop" && action.code == SQLITE_DELETE) return true;
  if (!definitions_.contains(table)) {
    const std::uint64_t depth = lockstep_sqlite3_definition_depth(db_, std::string(table).c_str(),
                                                                  kExecutedNesting.operator_weight);
    if (depth > 0) definitions_.emplace(table);
    depth_ += depth;
  }
  return depth_ <= kExecutedNesting.depth_max;
}

int Authorizer::allow_for_request() {
  if (trust_ == Trust::reader) {
    refused_change_ = refused_change_ || refusal_.empty();
    return refuse(std::string(kChangeInRead));
  }
  changed_connection_ = true;
  return SQLITE_OK;
}

int Authorizer::allow_statistics() {
  if (trust_ != Trust::reader) changed_connection_ = changed_statistics_ = true;
  return SQLITE_OK;
}

// Under way is a statement from its first instruction to its last. What is prepared before is
// itself: for the first time, or once more because the schema changed.
bool Authorizer::is_modules() const {
  return running_ != nullptr && sqlite3_stmt_busy(running_) != 0;
}

int Authorizer::decide(const Action& action) {
  if (trust_ == Trust::host) {
    const bool is_omitted = omits_own_tables_ && action.code == SQLITE_CREATE_TABLE &&
                            action.first.starts_with("sqlite_lockstep_");
    return is_omitted && !LOCKSTEP_BUG(plain_backup_has_own_tables) ? SQLITE_IGNORE : SQLITE_OK;
  }
  if (vacuuming_) {
    // A file name means VACUUM INTO, which would write outside the database.
    if (action.code == SQLITE_ATTACH && !action.first.empty())
      return refuse("VACUUM INTO is not allowed");
    return SQLITE_OK;
  }
  if (!add_depth(action)) return refuse(kNestedTooDeeply);
  switch (action.code) {
    case SQLITE_ATTACH:
      return decide_attach(action);
    case SQLITE_DETACH:
      return allow_for_request();
    case SQLITE_PRAGMA:
      return decide_pragma(action);
    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
      return is_modules() ? decide_modules_transaction(action) : decide_transaction(action);
    case SQLITE_CREATE_VTABLE:
      if (!is_in(kModules, to_lower(action.second)) &&
          !is_extension_module(to_lower(action.second)))
        return refuse("no such module: " + std::string(action.second));
      return decide_table(action);
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
    case SQLITE_DROP_TEMP_INDEX:
    case SQLITE_DROP_TEMP_TABLE:
    case SQLITE_DROP_TEMP_TRIGGER:
    case SQLITE_DROP_TEMP_VIEW:
      return allow_for_request();
    case SQLITE_FUNCTION:
      return decide_function(action.second);
    case SQLITE_RECURSIVE:
      return SQLITE_OK;
    case SQLITE_SELECT:
      // A long VALUES list with a window function recurses once for each row, without allocating.
      return Meter::in_force() == nullptr || Meter::in_force()->has_stack()
                 ? SQLITE_OK
                 : refuse(kNestedTooDeeply);
    case SQLITE_ANALYZE:
      return allow_statistics();
    default:
      return decide_table(action);
  }
}

int Authorizer::decide_function(std::string_view name) {
  // The function is also switched off in every connection (sql/exec/connection.cc).
  if (name == "load_extension") return refuse("no such function: load_extension");
  // sqlean tells its users to call these. They go through the statements of all connections, also
  // of closed ones and those of other threads, so they return NULL instead.
  return name == "define_free" || name == "define_cache" ? SQLITE_IGNORE : SQLITE_OK;
}

// SQLite passes no file name if it is an expression or a parameter.
int Authorizer::decide_attach(const Action& action) {
  const bool is_private = action.has_first && (action.first.empty() || action.first == ":memory:");
  if (is_private || trust_ == Trust::reader) return allow_for_request();
  return refuse("ATTACH is not allowed for a file; only ':memory:' and '' can be attached");
}

int Authorizer::decide_table(const Action& action) {
  const bool writes = action.code == SQLITE_INSERT || action.code == SQLITE_UPDATE ||
                      action.code == SQLITE_DELETE || action.code == SQLITE_DROP_TABLE;
  const std::string table = writes || action.code == SQLITE_READ ? to_lower(action.first) : "";
  // It is compiled in for backups. It would give access to raw pages.
  if (table == "sqlite_dbpage") return refuse("no such table: sqlite_dbpage");
  // It shows the cached statements of other clients' writes.
  if (table == "sqlite_stmt" && trust_ != Trust::reader)
    return refuse("table sqlite_stmt is not allowed in a write");
  if (action.code == SQLITE_READ) return SQLITE_OK;
  if (schema_table_.empty())
    schema_table_ = altered_table(action.code, action.first, action.second);
  // `CREATE TABLE temp.x` arrives as CREATE_TABLE of the database "temp".
  // ALTER looks for what it must rename there as well, and finds nothing.
  if (action.database == "temp" && first_word_ != "alter") return allow_for_request();
  // These hold the results of requests with an idempotency key, and captured changes.
  if (table.starts_with("sqlite_lockstep_"))
    return refuse("table " + std::string(action.first) + " may not be modified");
  // Every connection must read such a table again, just like the statistics.
  if (is_extension_table(table)) {
    changed_connection_ = true;
    return allow_statistics();
  }
  return table.starts_with("sqlite_stat") ? allow_statistics() : SQLITE_OK;
}

int Authorizer::decide_pragma(const Action& action) {
  std::string name = to_lower(action.first);
  const PragmaRule rule = rule_of_pragma(name, action.has_second);
  if (rule == PragmaRule::refuse) return refuse("disallowed pragma: " + name);
  if (first_word_ == "pragma" && pragma_.empty()) {
    if (rule == PragmaRule::for_request || rule == PragmaRule::for_write_request ||
        rule == PragmaRule::for_stream) {
      setting_ = name;
      setting_value_ = action.second;
    }
    pragma_ = name;
  }
  switch (rule) {
    case PragmaRule::run:
      return SQLITE_OK;
    case PragmaRule::write:
      return action.database == "temp" ? allow_for_request() : SQLITE_OK;
    case PragmaRule::optimize:
      return allow_statistics();
    case PragmaRule::for_request:
      // SQLite would fail to replace LIKE, and then change the flags of the LIKE that all
      // connections share.
      if (name == "case_sensitive_like" && has_active_statement(db_)) return SQLITE_IGNORE;
      note_setting(name);
      return SQLITE_OK;
    case PragmaRule::for_write_request:
      if (trust_ == Trust::reader) return SQLITE_IGNORE;
      note_setting(name);
      return SQLITE_OK;
    default:
      return SQLITE_IGNORE;
  }
}

int Authorizer::decide_transaction(const Action& action) {
  if (trust_ == Trust::reader)
    return refuse("transaction control is not allowed in a read: use the transaction parameter");
  if (trust_ != Trust::alone_in_transaction || action.code == SQLITE_SAVEPOINT) return SQLITE_OK;
  if (action.first == "BEGIN") return refuse("cannot start a transaction within a transaction");
  return refuse(std::string(action.first) + " is not allowed in a transaction request");
}

int Authorizer::decide_modules_transaction(const Action& action) {
  if (action.code == SQLITE_TRANSACTION) {
    // rtreecheck() wants one view of its tables. A writer has that, and a COMMIT would fail, or
    // not, with what else is under way.
    return trust_ == Trust::reader ? SQLITE_OK : SQLITE_IGNORE;
  }
  // optimize() of full text tables. SQLite opens no savepoint while a statement writes, and would
  // say that the database is busy, which is never a statement's own failure.
  return sqlite3_stmt_readonly(running_) != 0
             ? SQLITE_OK
             : refuse("optimize() is not allowed in a statement that writes");
}

}  // namespace lockstep::sql
