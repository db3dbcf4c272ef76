#include "sql/restore/foreign_schema.h"
#include "sql/restore/freelist_check.h"

#include <sqlite3.h>

#include <optional>
#include <set>
#include <utility>

#include "sql/backup/module_table.h"

namespace lockstep::sql {
namespace {

constexpr const char* kNotBySqlite =
    " that SQLite would not have written; sqlite_schema was edited or is corrupt";
// What SQLite itself writes begins so, and it fails halfway when it is to change other texts.
constexpr const char* kOddText =
    "SELECT name FROM sqlite_schema WHERE NOT coalesce(CASE type "
    "WHEN 'table' THEN sql GLOB 'CREATE TABLE *' OR sql GLOB 'CREATE VIRTUAL TABLE *' "
    "WHEN 'index' THEN sql IS NULL OR sql GLOB 'CREATE INDEX *' OR sql GLOB 'CREATE UNIQUE INDEX "
    "*' WHEN 'view' THEN sql GLOB 'CREATE VIEW *' WHEN 'trigger' THEN sql GLOB 'CREATE TRIGGER *' "
    "END,0) LIMIT 1";
// What stands beside the text has to be what SQLite writes, too. On the disk it looks for names to
// the letter, in memory not: of a table t whose row calls it T, the row outlives DROP TABLE, and
// its page is another's then. Names that begin with sqlite_ are given without looking who has them:
// an index of such a name keeps a table from being read into memory. And rows behind the last id
// there is come anywhere, an index before its table.
constexpr const char* kOddRow =
    "WITH said AS (SELECT rowid AS at, *, substr(sql,instr(sql,upper(type)||' ')+length(type)+1) "
    "AS rest "
    "FROM sqlite_schema) SELECT coalesce(name,'an object') FROM said WHERE NOT coalesce("
    "at BETWEEN 1 AND 1000000000 AND typeof(name)='text' AND typeof(tbl_name)='text' AND "
    "typeof(rootpage)='integer' AND "
    "CASE type WHEN 'trigger' THEN rootpage=0 WHEN 'index' THEN rootpage>1 AND tbl_name IN "
    "(SELECT name FROM sqlite_schema WHERE type='table') AND (sql IS NULL OR tbl_name NOT LIKE "
    "'sqlite!_%' ESCAPE '!') ELSE tbl_name=name AND (rootpage=0)=(type='view' OR sql GLOB "
    "'CREATE VIRTUAL *') END AND (sql IS NULL OR name NOT LIKE 'sqlite!_%' ESCAPE '!' OR "
    "type='table' AND "
    "(name='sqlite_sequence' OR name LIKE 'sqlite!_stat_' ESCAPE '!' OR name LIKE "
    "'sqlite!_lockstep!_%' ESCAPE '!')) AND (sql IS NULL OR instr(sql,char(0))=0 AND ("
    "substr(rest,1,length(name))=name OR substr(rest,1,length(name)+2)='['||name||']' OR "
    "instr(rest,'\"'||replace(name,'\"','\"\"')||'\"')=1 OR "
    "instr(rest,'`'||replace(name,'`','``')||'`')=1 OR "
    "instr(rest,''''||replace(name,'''','''''')||'''')=1)),0) LIMIT 1";
// An index without a text is found by its name, and dropped with the table that its row names.
constexpr const char* kStrayIndex =
    "SELECT name FROM sqlite_schema WHERE sql IS NULL AND "
    "rtrim(name,'0123456789')<>'sqlite_autoindex_'||tbl_name||'_' LIMIT 1";
// Tables that stand before SQLite's own of that name, which are asked here: full text ones take
// arguments as those do.
constexpr const char* kHiding =
    "SELECT name FROM sqlite_schema WHERE lower(name)='pragma_module_list' LIMIT 1";
// SQLite reads all of them whenever it reads the schema, whatever they are of.
constexpr const char* kOddStatistics =
    "SELECT name FROM sqlite_schema WHERE name LIKE 'sqlite!_stat1' ESCAPE '!' AND "
    "sql<>'CREATE TABLE sqlite_stat1(tbl,idx,stat)'";

// The first row's value, if there is a row: what is odd may have no name.
std::optional<std::string> ask(sqlite3* db, const char* sql, std::string& problem) {
  std::optional<std::string> value;
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(db, sql, -1, &statement, nullptr);
  if (code == SQLITE_OK) code = sqlite3_step(statement);
  if (code == SQLITE_ROW) {
    const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
    value = text == nullptr ? "" : text;
  } else if (code != SQLITE_DONE) {
    problem = sqlite3_errmsg(db);
  }
  sqlite3_finalize(statement);
  return value;
}

// Calls `see` with each virtual table and its name. SQLITE_DONE, or why not all were seen.
template <typename See>
int each_module_table(sqlite3* db, See see) {
  constexpr const char* kVirtual =
      "SELECT name, sql FROM sqlite_schema WHERE type='table' AND rootpage=0";
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(db, kVirtual, -1, &statement, nullptr);
  while (code == SQLITE_OK || code == SQLITE_ROW) {
    if ((code = sqlite3_step(statement)) != SQLITE_ROW) break;
    const auto* const name = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
    const auto* const text = reinterpret_cast<const char*>(sqlite3_column_text(statement, 1));
    // Both are texts, so there was no memory for one.
    if (name == nullptr || text == nullptr)
      code = SQLITE_NOMEM;
    else
      see(std::string(name), ModuleTable(text));
  }
  sqlite3_finalize(statement);
  return code;
}

// A table of a module that SQLite has for other ends: such a one shows what a connection has done,
// or is there once it was asked for. No statement could make the table.
std::optional<std::string> table_of_odd_module(sqlite3* db, std::string& problem) {
  const std::string modules =
      ',' + ask(db, "SELECT group_concat(name) FROM pragma_module_list", problem).value_or("") +
      ',';
  std::optional<std::string> odd;
  const int code = each_module_table(db, [&](const std::string& name, const ModuleTable& table) {
    const bool is_known =
        modules.contains(',' + table.module() + ',') || table.module().starts_with("pragma_");
    if (!odd && (!table.is_virtual() || (table.is_unknown() && is_known))) odd = name;
  });
  if (code != SQLITE_DONE) problem = sqlite3_errstr(code);
  return odd;
}

}  // namespace

std::string schema_objection(sqlite3* db) {
  std::string problem;
  if (const auto odd = ask(db, kOddText, problem))
    return "its schema has a CREATE statement for " + *odd + kNotBySqlite;
  for (const char* question : {kOddRow, kStrayIndex})
    if (const auto odd = ask(db, question, problem))
      return "its schema has a row for " + *odd + kNotBySqlite;
  if (const auto hiding = ask(db, kHiding, problem))
    return "its table " + *hiding + " has the name of a built-in table. Rename it";
  if (const auto shows = table_of_odd_module(db, problem))
    return "its schema has table " + *shows + " of an unsupported virtual table module. Drop it";
  if (ask(db, kOddStatistics, problem))
    return "its sqlite_stat1 table has a non-standard definition. Drop it";
  return problem;
}

namespace {

struct FullText {
  int tables = 0;
  std::set<std::string> legal;  // what integrity_check may say of them
};

// Of a database that schema_objection() has nothing against.
FullText full_text_of(sqlite3* db) {
  FullText found;
  each_module_table(db, [&found](const std::string& name, const ModuleTable& table) {
    if (!table.is_full_text()) return;
    ++found.tables;
    if (table.is_index_only())
      found.legal.insert("malformed inverted index for FTS4 table main." + name);
  });
  return found;
}

}  // namespace

std::string content_objection(sqlite3* db, Authorizer& authorizer, bool quick) {
  const FullText full_text = full_text_of(db);
  // Each such table may have its line before the first that counts.
  const std::string sql = std::string(quick ? "PRAGMA quick_check(" : "PRAGMA integrity_check(") +
                          std::to_string(full_text.tables + 1) + ")";
  std::string objection;
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(db, sql.c_str(), -1, &statement, nullptr);
  const RunningScope running(authorizer, statement);
  while (code == SQLITE_OK || code == SQLITE_ROW) {
    code = sqlite3_step(statement);
    if (code != SQLITE_ROW) break;
    const std::string line = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
    if (line == "ok" || full_text.legal.contains(line) ||
        line.starts_with("unable to validate the inverted index for FTS"))
      continue;
    objection = line;
    break;
  }
  if (code != SQLITE_ROW && code != SQLITE_DONE) objection = sqlite3_errmsg(db);
  sqlite3_finalize(statement);
  if (!objection.empty()) return objection;
  const TrustScope trust(authorizer, Trust::host);
  return freelist_objection(db);
}

std::optional<std::string> missing_extension(std::string_view objection) {
  constexpr std::pair<std::string_view, std::string_view> kErrors[] = {
      {"no such collation sequence: ", "collation"},
      {"unknown function: ", "function"},
      {"no such function: ", "function"},
      {"no such module: ", "virtual table module"},
      {"no such tokenizer: ", "full-text tokenizer"},
      {"unknown tokenizer: ", "full-text tokenizer"}};
  for (const auto& [prefix, kind] : kErrors)
    if (objection.starts_with(prefix))
      return "its schema uses the " + std::string(kind) + ' ' +
             std::string(objection.substr(prefix.size())) +
             ", which is not built in. Give -extensions-path an extension that provides it, or "
             "remove it from the schema with the application that wrote the file";
  return std::nullopt;
}

}  // namespace lockstep::sql
