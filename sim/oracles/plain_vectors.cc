#include "sim/oracles/plain_vectors.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "base/check.h"

namespace lockstep::sim {
namespace {

// Returns the first column of the rows.
std::vector<std::string> texts_from(sqlite3* db, const std::string& sql) {
  std::vector<std::string> texts;
  const auto add = [](void* all, int, char** values, char**) {
    static_cast<std::vector<std::string>*>(all)->emplace_back(values[0]);
    return 0;
  };
  CHECK(sqlite3_exec(db, sql.c_str(), add, &texts, nullptr) == SQLITE_OK);
  return texts;
}

// Returns a sorted list with the table and the number of each wrong vector that is in an index.
std::vector<std::string> indexed_wrong_vectors(sqlite3* db) {
  std::vector<std::string> all;
  for (const std::string& query : texts_from(
           db,
           "SELECT format('SELECT %Q || is_wrong FROM %s WHERE is_wrong AND (%s)', name, tbl_name, "
           "iif(instr(sql, ' WHERE '), substr(sql, instr(sql, ' WHERE ') + 7), 1)) "
           "FROM sqlite_schema WHERE name GLOB 'vec_[0-9]_idx'"))
    std::ranges::move(texts_from(db, query), std::back_inserter(all));
  std::ranges::sort(all);
  return all;
}

}  // namespace

bool writes_vector_table(std::string_view sql) {
  return (sql.starts_with("REPLACE INTO vec_") && !sql.starts_with("REPLACE INTO vec_found")) ||
         sql.starts_with("UPDATE vec_");
}

sql::StatementResult with_vector_check(sqlite3* db,
                                       const std::function<sql::StatementResult()>& run) {
  const sqlite3_int64 last_row = sqlite3_last_insert_rowid(db);
  const std::vector<std::string> before = indexed_wrong_vectors(db);
  texts_from(db, "SAVEPOINT vector_check");
  sql::StatementResult result = run();
  if (!std::ranges::includes(before, indexed_wrong_vectors(db))) {
    texts_from(db, "ROLLBACK TO vector_check");
    sqlite3_set_last_insert_rowid(db, last_row);
    lockstep_sqlite3_set_changes(db, 0);
    result = sql::error_result(std::string(kVectorRefusal), false);
  }
  texts_from(db, "RELEASE vector_check");
  return result;
}

}  // namespace lockstep::sim
