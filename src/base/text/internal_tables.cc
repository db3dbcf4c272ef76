#include "base/text/internal_tables.h"

#include "base/text/sql_tokens.h"

namespace lockstep {
namespace {

// INSERTs into sqlite_sequence beyond this size still run, but are not repeated for later tables.
constexpr std::size_t kCounterBytesMax = 1U << 20U;
// The table has no key, and SQLite uses the first row of a name.
constexpr char kKeepHighestCounters[] =
    "DELETE FROM sqlite_sequence WHERE rowid NOT IN (SELECT id FROM "
    "(SELECT rowid AS id, max(seq + 0) FROM sqlite_sequence GROUP BY name))";

std::string folded_sql(std::string_view sql) {
  std::string text(sql);
  for (char& c : text)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return text;
}

}  // namespace

TableAction TableAction::of(std::span<const std::string_view> tokens) {
  std::size_t at = 0;
  const auto peek = [&] { return at < tokens.size() ? tokens[at] : std::string_view(); };
  const auto take = [&](std::string_view word) {
    const bool matches = is_keyword(peek(), word);
    if (matches) ++at;
    return matches;
  };
  TableAction action;
  if (take("insert") || take("replace")) {
    if (take("or")) ++at;
    action.verb = Verb::insert;
  } else if (take("create")) {
    take("virtual");
    action.verb = Verb::create;
  } else if (take("drop")) {
    action.verb = Verb::drop;
  } else if (take("delete")) {
    action.verb = Verb::empty;
  } else if (take("alter")) {
    action.verb = Verb::rename;
  }
  if (!take("into") && !take("table") && !take("from")) return {};
  if (take("if")) {
    take("not");
    take("exists");
  }
  action.spelling = peek();
  ++at;
  if (take(".")) {
    if (bare_name(action.spelling) != "main") return {};
    action.spelling = peek();
    ++at;
  }
  if (action.verb == Verb::other || (action.verb == Verb::rename && !take("rename")) ||
      (action.verb == Verb::empty && !peek().empty() && peek() != ";"))
    return {};
  action.table = bare_name(action.spelling);
  if (take("using")) action.module = bare_name(peek());
  return action;
}

bool InternalTables::replace(std::string_view sql, std::span<const std::string_view> tokens,
                             const std::function<void(const std::string&)>& run) {
  if (is_replacing_) return false;
  const TableAction action = TableAction::of(tokens);
  const Replacement replacement = replacement_of(sql, action);
  if (action.verb == TableAction::Verb::create) created_.insert(action.table);
  if (!replacement) return false;
  is_replacing_ = true;
  for (const std::string& each : *replacement) run(each);
  is_replacing_ = false;
  return true;
}

InternalTables::Replacement InternalTables::replacement_of(std::string_view sql,
                                                           const TableAction& action) {
  using enum TableAction::Verb;
  const std::string& table = action.table;
  if (action.verb == drop || action.verb == rename)
    std::erase_if(shadows_, [&](const auto& each) { return each.second.owner == table; });
  if (action.verb == other || action.verb == rename) return std::nullopt;
  if (table == "sqlite_sequence") return for_sequence(sql, action);
  if (action.is_on_statistics()) return for_statistics(sql, action);
  // Idempotency keys and captured changes belong to the cluster that the export came from.
  if (table.starts_with("sqlite_lockstep_") && (action.verb != insert || !created_.empty()))
    return Statements();
  if ((table == "sqlite_master" || table == "sqlite_schema") &&
      (action.verb == create || action.verb == drop))
    return Statements();
  if (const auto shadow = shadows_.find(table); shadow != shadows_.end())
    return for_shadow(action, shadow->second);
  return action.verb == create ? for_new_table(sql, action) : std::nullopt;
}

InternalTables::Replacement InternalTables::for_sequence(std::string_view sql,
                                                         const TableAction& action) {
  using enum TableAction::Verb;
  // The shell may read a second export after the first.
  if (action.verb == drop && created_.contains(action.table)) created_.clear();
  if (action.verb != insert) {
    merges_counters_ = action.verb != empty;
    counters_.clear();
    counter_bytes_ = 0;
    if (merges_counters_) return Statements();
  }
  if (!merges_counters_ && (has_sequence_ || created_.empty())) return std::nullopt;
  Statements statements;
  // An export in alphabetical order may get here before its first table with AUTOINCREMENT.
  if (!std::exchange(has_sequence_, true))
    statements = {"CREATE TABLE lockstep_load_sequence(id INTEGER PRIMARY KEY AUTOINCREMENT)",
                  "DROP TABLE lockstep_load_sequence"};
  statements.emplace_back(sql);
  if (!merges_counters_) return statements;
  statements.emplace_back(kKeepHighestCounters);
  counter_bytes_ += sql.size();
  if (counter_bytes_ <= kCounterBytesMax) counters_.emplace_back(sql);
  return statements;
}

// A script may drop or edit the statistics on purpose, as SQLite allows.
InternalTables::Replacement InternalTables::for_statistics(std::string_view sql,
                                                           const TableAction& action) {
  using enum TableAction::Verb;
  if (action.verb == create) return Statements();
  if (action.verb == drop)
    return Statements{"DROP TABLE IF EXISTS " + std::string(action.spelling)};
  if (action.verb == insert ? !created_.contains(action.table) : created_.empty())
    return std::nullopt;
  // Only some builds of SQLite have the other tables. This ANALYZE just creates sqlite_stat1.
  if (action.table != "sqlite_stat1") return Statements();
  return Statements{"ANALYZE sqlite_schema", std::string(sql)};
}

InternalTables::Replacement InternalTables::for_shadow(const TableAction& action,
                                                       const Shadow& shadow) {
  using enum TableAction::Verb;
  // The full-text modules put the names of their tables in single quotes.
  if (!shadow.is_certain)
    return action.verb == create && action.spelling.starts_with('\'') ? Replacement(Statements())
                                                                      : std::nullopt;
  if (action.verb == insert) {
    filled_.insert(shadow.owner);
    return std::nullopt;
  }
  if (!restored_.contains(shadow.owner)) return Statements();
  // A savepoint makes the module write what it still holds in memory.
  return Statements{"SAVEPOINT lockstep_flush", "RELEASE lockstep_flush",
                    "DELETE FROM " + std::string(action.spelling)};
}

InternalTables::Replacement InternalTables::for_new_table(std::string_view sql,
                                                          const TableAction& action) {
  if (!action.module.empty()) add_shadows(sql, action);
  if (!folded_sql(sql).contains("autoincrement")) return std::nullopt;
  has_sequence_ = true;
  // An export creates each table once, so this is a later script, which expects a new counter.
  if (created_.contains(action.table)) return std::nullopt;
  // If the file has set the counter and then dropped an older table, the counter is gone.
  const std::size_t quote = action.table.find_first_of("'\"`");
  const std::string name =
      '\'' + action.table.substr(0, quote) + (quote == std::string::npos ? "'" : "");
  Statements statements{std::string(sql)};
  for (const std::string& each : counters_)
    if (folded_sql(each).contains(name)) statements.push_back(each);
  if (statements.size() == 1) return std::nullopt;
  statements.emplace_back(kKeepHighestCounters);
  return statements;
}

void InternalTables::add_shadows(std::string_view sql, const TableAction& action) {
  const auto add = [&](const char* suffix, bool is_certain = true) {
    shadows_[action.table + '_' + suffix] = {.owner = action.table, .is_certain = is_certain};
  };
  const std::string& module = action.module;
  std::string options = folded_sql(sql);
  std::erase_if(options, [](char c) { return std::string_view(" \t\r\n'\"").contains(c); });
  if (module == "fts5") {
    for (const char* suffix : {"config", "data", "idx"}) add(suffix);
    add("content", !options.contains("content="));
    add("docsize", !options.contains("columnsize=0"));
  } else if (module == "fts3" || module == "fts4") {
    for (const char* suffix : {"segdir", "segments"}) add(suffix);
    add("content", !options.contains("content="));
    add("docsize", module == "fts4" && !options.contains("matchinfo="));
    add("stat", module == "fts4");
  } else if (module.starts_with("rtree") || module == "geopoly") {
    for (const char* suffix : {"node", "parent", "rowid"}) add(suffix);
  }
}

}  // namespace lockstep
