#include "tests/sql/support/plain_sqlite.h"

#include <sqlite3.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "base/check.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {

PlainSqlite::PlainSqlite(const std::string& path) {
  initialise_sqlite();  // It is configured once, before its first use.
  CHECK(sqlite3_open(path.c_str(), &db_) == SQLITE_OK);
}

PlainSqlite::~PlainSqlite() {
  sqlite3_close(db_);
}

std::string PlainSqlite::exec(const std::string& sql) {
  const int code = sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr);
  return code == SQLITE_OK ? "" : sqlite3_errmsg(db_);
}

std::string PlainSqlite::value_of(const std::string& sql) {
  std::string value;
  const auto keep = [](void* out, int /*columns*/, char** cells, char** /*names*/) {
    *static_cast<std::string*>(out) = cells[0] == nullptr ? "" : cells[0];
    return 0;
  };
  const int code = sqlite3_exec(db_, sql.c_str(), keep, &value, nullptr);
  return code == SQLITE_OK ? value : std::string("!") + sqlite3_errmsg(db_);
}

bool PlainSqlite::in_transaction() const {
  return sqlite3_get_autocommit(db_) == 0;
}

std::string value_in_copy(const std::string& main, const std::string& wal, const std::string& sql) {
  std::string directory = std::filesystem::temp_directory_path() / "lockstep-wal-XXXXXX";
  CHECK(mkdtemp(directory.data()) != nullptr);
  std::ofstream(directory + "/db", std::ios::binary) << main;
  std::ofstream(directory + "/db-wal", std::ios::binary) << wal;
  std::string value = PlainSqlite(directory + "/db").value_of("PRAGMA synchronous=0;" + sql);
  std::filesystem::remove_all(directory);
  return value;
}

}  // namespace lockstep::sql
