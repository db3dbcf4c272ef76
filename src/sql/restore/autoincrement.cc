#include "sql/restore/autoincrement.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <memory>

#include "base/bugs.h"
#include "sql/exec/own_tables.h"
#include "sql/util/literals.h"
#include "sql/util/row_values.h"

namespace lockstep::sql {
namespace {

Result<AutoincrementCounters> read_autoincrement(sqlite3* db) {
  AutoincrementCounters counters;
  if (!has_table(db, "sqlite_sequence")) return counters;
  sqlite3_stmt* row = nullptr;
  int code = sqlite3_prepare_v2(db, "SELECT name,seq FROM main.sqlite_sequence", -1, &row, nullptr);
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(row, sqlite3_finalize);
  if (code != SQLITE_OK) return fail(Errc::invalid, sqlite3_errmsg(db));
  while ((code = sqlite3_step(row)) == SQLITE_ROW) {
    std::int64_t& counter = counters[text_at(row, 0)];
    counter = std::max<std::int64_t>(counter, sqlite3_column_int64(row, 1));
  }
  if (code != SQLITE_DONE) return fail(Errc::invalid, sqlite3_errmsg(db));
  return counters;
}

}  // namespace

Result<std::uint64_t> raise_autoincrement(sqlite3* db, const AutoincrementCounters& counters) {
  TRY_ASSIGN(AutoincrementCounters own, read_autoincrement(db));
  std::string script;
  std::uint64_t raised = 0;
  for (const auto& [table, counter] : counters) {
    if (counter <= own[table]) continue;
    ++raised;
    std::string name;
    append_literal(name, table);
    script += fmt::format(
        "DELETE FROM main.sqlite_sequence WHERE name={0};"
        "INSERT INTO main.sqlite_sequence VALUES({0},{1});",
        name, counter);
  }
  if (raised == 0) return 0;
  if (!has_table(db, "sqlite_sequence"))
    script.insert(0, "CREATE TABLE sqlite_sequence(name,seq);");
  const ReservedNames names(db);
  if (sqlite3_exec(db, ("BEGIN;" + script + "COMMIT").c_str(), nullptr, nullptr, nullptr) !=
      SQLITE_OK)
    return fail(Errc::invalid, sqlite3_errmsg(db));
  return raised;
}

std::string carry_autoincrement(sqlite3* from, sqlite3* to) {
  if (LOCKSTEP_BUG(rewind_reuses_numbers)) return "";
  const auto counters = read_autoincrement(from);
  if (!counters) return counters.error().text;
  const auto raised = raise_autoincrement(to, *counters);
  return raised ? "" : raised.error().text;
}

}  // namespace lockstep::sql
