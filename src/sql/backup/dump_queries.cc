#include "sql/backup/dump_queries.h"

#include <sqlite3.h>

#include <limits>
#include <memory>
#include <utility>

namespace lockstep::sql {
namespace {

using Prepared = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

}  // namespace

DumpQueries::DumpQueries(DumpSource source) : source_(std::move(source)) {
  StepBudget& budget = source_.budget;
  budget.start(std::numeric_limits<std::uint64_t>::max(), budget.granularity());
  budget.arm(true);
}

DumpQueries::~DumpQueries() {
  source_.budget.arm(false);
}

bool DumpQueries::go_on() {
  // SQLite asks only now and then, and never in a short statement.
  if (end_.code == SQLITE_OK && !source_.budget.charge(0)) stop();
  return end_.code == SQLITE_OK;
}

void DumpQueries::each_row(const std::string& of, const std::string& sql,
                           const std::function<void(sqlite3_stmt* row)>& use) {
  if (!go_on()) return;
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(source_.db, sql.c_str(), -1, &statement, nullptr);
  const Prepared prepared(statement, sqlite3_finalize);
  while (code == SQLITE_OK && (code = sqlite3_step(statement)) == SQLITE_ROW) {
    use(statement);
    code = end_.code;
  }
  if (code != SQLITE_DONE && go_on()) fail(code, of);
}

std::string DumpQueries::fault_of(const std::string& of, const std::string& sql) {
  if (!go_on()) return "";
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(source_.db, sql.c_str(), -1, &statement, nullptr);
  const Prepared prepared(statement, sqlite3_finalize);
  while (code == SQLITE_OK || code == SQLITE_ROW) code = sqlite3_step(statement);
  if (code == SQLITE_DONE || !go_on()) return "";
  std::string fault = (code & 0xff) == SQLITE_ERROR ? source_.error_of(code) : "";
  if (fault.empty()) fail(code, of);
  return fault;
}

// Right after it.
void DumpQueries::fail(int code, const std::string& of) {
  end_.code = code;
  end_.error = source_.error_of(code);
  if (!end_.error.empty()) end_.error = "cannot read " + of + ": " + end_.error;
}

}  // namespace lockstep::sql
