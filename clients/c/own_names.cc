#include "own_names.h"

#include <algorithm>
#include <iterator>

#include "client/stream/sql_tokens.h"
#include "process.h"

namespace lockstep::library {
namespace {

constexpr char kServerNamesQuery[] =
    "SELECT 'function', name FROM pragma_function_list UNION "
    "SELECT 'collation', name FROM pragma_collation_list UNION "
    "SELECT 'module', name FROM pragma_module_list";
constexpr char kSchemaQuery[] =
    "SELECT type || ' ' || name, sql FROM sqlite_master WHERE sql IS NOT NULL";

Verdict refuse_if_used(const Names& shared, const std::string& user, const Names& used) {
  const auto name =
      std::ranges::find_if(shared, [&](const Name& each) { return used.contains(each); });
  if (name == shared.end()) return {};
  const std::string problem = *name == local_time_name()
                                  ? "'localtime' or 'utc', but this process is not in UTC, and a "
                                    "Lockstep cluster always is. Run it with TZ=UTC"
                                  : "the " + name->kind + ' ' + name->text +
                                        ", which this program has defined, but a Lockstep cluster "
                                        "would use its own. Remove the definition";
  return {SQLITE_ERROR, user + " uses " + problem +
                            ", or accept the cluster's results with the option server_functions=" +
                            name->text + " after the addresses"};
}

template <class Visit>
Verdict for_each_pair(const Query& query, const char* sql, Visit visit) {
  client::Spool rows;
  Verdict verdict = query(sql, rows);
  for (client::Row row; verdict.is_ok();) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row) return {SQLITE_ERROR, has_row.error().text};
    if (!*has_row) break;
    verdict = visit(row.front().bytes, row.back().bytes);
  }
  return verdict;
}

// Adds to `shared` those of the `unchecked` names that the server has.
Verdict check_schema(const Names& unchecked, Names& shared, const Query& query) {
  if (unchecked.contains(local_time_name())) shared.insert(local_time_name());
  Verdict listed = for_each_pair(query, kServerNamesQuery, [&](const auto& kind, const auto& text) {
    if (const Name name{kind, client::bare_name(text)}; unchecked.contains(name))
      shared.insert(name);
    return Verdict{};
  });
  if (!listed.is_ok() || shared.empty()) return listed;
  return for_each_pair(query, kSchemaQuery, [&](const auto& object, const auto& sql) {
    return refuse_if_used(shared, "the " + object, names_used(sql, false));
  });
}

}  // namespace

Verdict check_own_names(Database& database, const Names& own, const client::Statement& statement,
                        bool has_zone_argument, const Query& query) {
  if (own.empty()) return {};
  Names unchecked;
  Names shared;
  auto lock = lock_process();
  for (const Name& name : own) {
    if (database.settings.server_functions.contains(name.text)) continue;
    const auto found = database.checked_names.find(name);
    if (found == database.checked_names.end()) {
      unchecked.insert(name);
    } else if (found->second) {
      shared.insert(name);
    }
  }
  lock.unlock();
  if (!unchecked.empty()) {
    if (Verdict checked = check_schema(unchecked, shared, query); !checked.is_ok()) return checked;
    lock.lock();
    for (const Name& name : unchecked) database.checked_names[name] = shared.contains(name);
    lock.unlock();
  }
  if (shared.empty()) return {};
  return refuse_if_used(shared, "the statement", names_used(statement.sql, has_zone_argument));
}

void note_schema_change(Database& database, const client::Statement& statement) {
  if (statement.kind != client::Statement::Kind::write || statement.changes_rows) return;
  const Names used = names_used(statement.sql, false);
  const auto lock = lock_process();
  for (const Name& name : used) database.checked_names.erase(name);
}

void explain_missing_name(const Names& own, Verdict& verdict) {
  const std::string message = client::bare_name(verdict.message);
  if (!message.contains("no such ") && !message.contains("unknown function")) return;
  for (const Name& name : own) {
    const bool is_named =
        message.ends_with(": " + name.text) || message.ends_with(": " + name.text + "()");
    if (!is_named ||
        !(message.contains(name.kind) || (name.kind == "module" && message.contains("table"))))
      continue;
    verdict.message +=
        ". The statement runs on a Lockstep cluster, which cannot call this program's " +
        name.kind + ". Do that work outside SQL, or load an extension into the nodes";
    return;
  }
}

}  // namespace lockstep::library
