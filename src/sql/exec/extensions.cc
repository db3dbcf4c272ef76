#include "sql/extensions.h"

#include <sqlite3.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "base/check.h"
#include "sql/exec/connection.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

using Handle = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
using NameSet = std::set<std::string, std::less<>>;

struct Registry {
  ExtensionList list;
  std::vector<Extension> all;
  std::vector<Extension> with_like;
  NameSet modules;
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

// SQLite shows its table of functions only to an extension, so the trial connection gets one.
Handle open_trial_connection() {
  initialise_sqlite();
  auto* const entry = reinterpret_cast<void (*)()>(&note_api_routines);
  CHECK(sqlite3_auto_extension(entry) == SQLITE_OK);
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  sqlite3_cancel_auto_extension(entry);
  return {db, sqlite3_close};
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

Status initialise(sqlite3* db, const Extension& extension, Errc failure) {
  char* message = nullptr;
  const int code = extension.init(db, &message, api_routines());
  const std::string reason = message != nullptr ? message : sqlite3_errstr(code);
  sqlite3_free(message);
  if (code == SQLITE_OK || code == SQLITE_OK_LOAD_PERMANENTLY) return {};
  return fail(code == SQLITE_NOMEM && failure == Errc::io ? Errc::busy : failure,
              "extension " + extension.name + " failed to initialise: " + reason);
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
  for (const Extension& extension : extensions) {
    const bool was_replaced = replaces_like(trial.get());
    TRY(initialise(trial.get(), extension, Errc::invalid));
    if (!was_replaced && replaces_like(trial.get())) made.with_like.push_back(extension);
    made.list.names.push_back(extension.name);
  }
  made.modules = modules_of(trial.get());
  std::erase_if(made.modules,
                [&built_in](const std::string& name) { return built_in.contains(name); });
  made.all = std::move(extensions);
  registry() = std::move(made);
  return {};
}

const ExtensionList& registered_extensions() {
  return registry().list;
}

Status add_extensions(sqlite3* db) {
  for (const Extension& extension : registry().all) TRY(initialise(db, extension, Errc::io));
  return {};
}

Status restore_extension_like(sqlite3* db) {
  for (const Extension& extension : registry().with_like) TRY(initialise(db, extension, Errc::io));
  return {};
}

bool is_extension_module(std::string_view name) {
  return registry().modules.contains(name);
}

}  // namespace lockstep::sql
