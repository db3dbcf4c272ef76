// An ordinary SQLite connection with none of our code under it, as a reference.
#pragma once

#include <string>

struct sqlite3;

namespace lockstep::sql {

class PlainSqlite {
 public:
  explicit PlainSqlite(const std::string& path = ":memory:");
  ~PlainSqlite();
  PlainSqlite(const PlainSqlite&) = delete;
  PlainSqlite& operator=(const PlainSqlite&) = delete;

  // Returns the error text, or "" on success.
  std::string exec(const std::string& sql);
  // Returns the first column of the last row as text, or "!" and the error text.
  std::string value_of(const std::string& sql);
  [[nodiscard]] bool in_transaction() const;

 private:
  sqlite3* db_ = nullptr;
};

// Opens a copy of a main file and its WAL in a temporary directory, so that SQLite's own VFS
// recovers the WAL, and returns value_of(sql).
std::string value_in_copy(const std::string& main, const std::string& wal, const std::string& sql);

}  // namespace lockstep::sql
