#include "sql/extensions.h"

#include <sqlite3.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/check.h"
#include "sql/exec/connection.h"
#include "sql/exec/own_tables.h"
#include "sql/functions/library.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

using Handle = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
using NameSet = std::set<std::string, std::less<>>;

// An extension, and what its entry point did on the trial connection.
struct Registered {
  Extension extension;
  bool replaces_like = false;
  bool runs_sql = false;
  bool writes_main = false;
  bool writes_temp = false;
  NameSet tables = {};

  // PRAGMA query_only would refuse TEMP objects too, so an entry point that only makes those is
  // left alone.
  [[nodiscard]] bool needs_only_temp() const { return writes_temp && !writes_main; }
  [[nodiscard]] bool uses_database() const { return runs_sql && !needs_only_temp(); }
};

struct Registry {
  ExtensionList list;
  std::vector<Registered> all;
  NameSet modules;
  NameSet sqlite_functions;  // Those that no extension has replaced.
};

Registry& registry() {
  static Registry of_process;
  return of_process;
}

const sqlite3_api_routines*& api_routines() {
  static const sqlite3_api_routines* routines = nullptr;
  return routines;
}

int note_api_routines(sqlite3*, char**, const sqlite3_api_routines* routines) {
  api_routines() = routines;
  return SQLITE_OK;
}

// The first attempt disconnects the virtual tables, which finalize their own statements.
int finalize_and_close(sqlite3* db) {
  if (sqlite3_close(db) == SQLITE_OK) return SQLITE_OK;
  while (sqlite3_stmt* const left = sqlite3_next_stmt(db, nullptr)) sqlite3_finalize(left);
  return sqlite3_close(db);
}

// The trial connection's authorizer, which allows everything.
int observe_entry_point(void* registered, int action, const char* table, const char* /*column*/,
                        const char* database, const char* /*trigger*/) {
  Registered& seen = *static_cast<Registered*>(registered);
  const bool writes = action == SQLITE_INSERT || action == SQLITE_UPDATE ||
                      action == SQLITE_DELETE || action == SQLITE_CREATE_TABLE;
  if (writes || action == SQLITE_SELECT) seen.runs_sql = true;
  if (!writes && action != SQLITE_READ) return SQLITE_OK;
  const bool is_temp = database != nullptr && std::string_view(database) == "temp";
  if (writes) (is_temp ? seen.writes_temp : seen.writes_main) = true;
  if (std::string name = to_lower(table); !is_temp && !name.starts_with("sqlite_"))
    seen.tables.insert(std::move(name));
  return SQLITE_OK;
}

// SQLite shows its table of functions only to an extension, so the trial connection gets one.
Handle open_trial_connection() {
  initialise_sqlite();
  auto* const entry = reinterpret_cast<void (*)()>(&note_api_routines);
  CHECK(sqlite3_auto_extension(entry) == SQLITE_OK);
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  sqlite3_cancel_auto_extension(entry);
  return {db, finalize_and_close};
}

// The rows of a PRAGMA: the first column in lower case, and the second if there is one.
std::vector<std::pair<std::string, std::string>> rows_of_pragma(sqlite3* db, const char* pragma) {
  std::vector<std::pair<std::string, std::string>> rows;
  const auto add = [](void* to, int columns, char** values, char**) {
    static_cast<decltype(rows)*>(to)->emplace_back(to_lower(values[0]),
                                                   columns > 1 ? values[1] : "");
    return 0;
  };
  CHECK(sqlite3_exec(db, pragma, add, &rows, nullptr) == SQLITE_OK);
  return rows;
}

NameSet modules_of(sqlite3* db) {
  NameSet modules;
  for (const auto& row : rows_of_pragma(db, "PRAGMA module_list")) modules.insert(row.first);
  return modules;
}

bool replaces_like(sqlite3* db) {
  const std::pair<std::string, std::string> not_built_in{"like", "0"};
  return std::ranges::count(rows_of_pragma(db, "PRAGMA function_list"), not_built_in) > 0;
}

// Entry points run one at a time, because many write to global variables without a lock.
Status initialise(sqlite3* db, const Extension& extension, Authorizer* authorizer) {
  std::optional<TrustScope> trust;
  if (authorizer != nullptr) {
    trust.emplace(*authorizer, Trust::alone);
    authorizer->begin_statement("");
  }
  char* message = nullptr;
  sqlite3_mutex* const entry_points = sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_APP1);
  sqlite3_mutex_enter(entry_points);
  const int code = extension.init(db, &message, api_routines());
  sqlite3_mutex_leave(entry_points);
  if (sqlite3_get_autocommit(db) == 0) sqlite3_exec(db, "ROLLBACK", nullptr, nullptr, nullptr);
  // What an entry point sets is not a client's to undo.
  if (authorizer != nullptr) {
    authorizer->connection_restored();
    authorizer->take_changed_statistics();
  }
  const std::string reason = message != nullptr ? message : sqlite3_errstr(code);
  sqlite3_free(message);
  if (code == SQLITE_OK || code == SQLITE_OK_LOAD_PERMANENTLY) return {};
  return fail(code == SQLITE_NOMEM ? Errc::busy : Errc::invalid,
              "extension " + extension.name + " failed to initialise: " + reason);
}

Status set_query_only(sqlite3* db, bool is_on) {
  const char* const sql = is_on ? "PRAGMA query_only=1" : "PRAGMA query_only=0";
  const int code = sqlite3_exec(db, sql, nullptr, nullptr, nullptr);
  return code == SQLITE_OK ? Status() : fail(Errc::busy, sqlite3_errstr(code));
}

}  // namespace

Status register_extensions(std::vector<Extension> extensions, std::string source) {
  std::ranges::sort(extensions, {}, &Extension::name);
  const Handle trial = open_trial_connection();
  if (api_routines() == nullptr && !extensions.empty())
    return fail(Errc::invalid, "this SQLite was built with SQLITE_OMIT_LOAD_EXTENSION");
  Registry made;
  made.list.source = std::move(source);
  const NameSet built_in = modules_of(trial.get());
  const auto functions_before = rows_of_pragma(trial.get(), "PRAGMA function_list");
  for (Extension& extension : extensions) {
    Registered& each = made.all.emplace_back(std::move(extension));
    const bool was_replaced = replaces_like(trial.get());
    sqlite3_set_authorizer(trial.get(), &observe_entry_point, &each);
    const Status initialised = initialise(trial.get(), each.extension, nullptr);
    sqlite3_set_authorizer(trial.get(), nullptr, nullptr);
    if (!initialised) return fail(Errc::invalid, initialised.error().text);
    each.replaces_like = !was_replaced && replaces_like(trial.get());
    made.list.names.push_back(each.extension.name);
  }
  made.modules = modules_of(trial.get());
  std::erase_if(made.modules,
                [&built_in](const std::string& name) { return built_in.contains(name); });
  // The trial connection lacks our own functions.
  for (const char* name : functions_that_mind_extensions()) made.sqlite_functions.insert(name);
  for (const auto& row : functions_before) made.sqlite_functions.insert(row.first);
  for (const auto& row : rows_of_pragma(trial.get(), "PRAGMA function_list"))
    if (std::ranges::count(functions_before, row) == 0) made.sqlite_functions.erase(row.first);
  registry() = std::move(made);
  return {};
}

const ExtensionList& registered_extensions() {
  return registry().list;
}

Status add_extensions(sqlite3* db, Authorizer* authorizer) {
  for (const Registered& each : registry().all) {
    if (!each.needs_only_temp()) TRY(set_query_only(db, true));
    const Status initialised = initialise(db, each.extension, authorizer);
    TRY(set_query_only(db, false));
    // It may fail until the executor has created its tables. Readers are replaced after that.
    if (!initialised && !(each.uses_database() && initialised.error().code == Errc::invalid))
      return initialised;
  }
  return {};
}

Status let_extensions_write(sqlite3* db, Authorizer* authorizer) {
  for (const Registered& each : registry().all)
    if (each.uses_database()) TRY(initialise(db, each.extension, authorizer));
  return {};
}

Status restore_extension_like(sqlite3* db, Authorizer* authorizer) {
  for (const Registered& each : registry().all)
    if (each.replaces_like) TRY(initialise(db, each.extension, authorizer));
  return {};
}

bool extensions_replace_like() {
  return std::ranges::any_of(registry().all, &Registered::replaces_like);
}

int close_connection(sqlite3* db) {
  return registry().all.empty() ? sqlite3_close(db) : finalize_and_close(db);
}

bool extensions_use_database() {
  return std::ranges::any_of(registry().all, &Registered::uses_database);
}

bool lacks_extension_tables(sqlite3* db) {
  const auto exists = [db](const std::string& name) { return has_table(db, name.c_str()); };
  return !std::ranges::all_of(registry().all, [&exists](const Registered& each) {
    return std::ranges::all_of(each.tables, exists);
  });
}

bool is_extension_table(std::string_view name) {
  return std::ranges::any_of(registry().all,
                             [name](const Registered& each) { return each.tables.contains(name); });
}

bool is_extension_function(std::string_view name) {
  return !registry().all.empty() && !registry().sqlite_functions.contains(name);
}

bool is_extension_module(std::string_view name) {
  return registry().modules.contains(name);
}

}  // namespace lockstep::sql
