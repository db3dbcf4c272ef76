// What a dump asks of the database, as long as somebody wants it: no matter how much work it is.
#pragma once

#include <sqlite3.h>

#include <functional>
#include <string>

#include "sql/backup/backup.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {

struct DumpSource {
  sqlite3* db;
  StepBudget& budget;
  std::function<std::string(int code)> error_of;  // as own_error()
};

class DumpQueries {
 public:
  // The connection's budget is this one's until its end.
  explicit DumpQueries(DumpSource source);
  ~DumpQueries();
  DumpQueries(const DumpQueries&) = delete;
  DumpQueries& operator=(const DumpQueries&) = delete;

  // False once something has failed, or the dump is not wanted any more. All that follows does
  // nothing then.
  bool go_on();
  void stop() { end_.code = SQLITE_INTERRUPT; }
  // Hands every row to `use`. `of` is what the user knows it by, if it fails.
  void each_row(const std::string& of, const std::string& sql,
                const std::function<void(sqlite3_stmt* row)>& use);
  // Why SQLite cannot give all rows of what can be a user's table; "": it can.
  std::string fault_of(const std::string& of, const std::string& sql);
  [[nodiscard]] const BackupEnd& end() const { return end_; }

 private:
  void fail(int code, const std::string& of);

  const DumpSource source_;
  BackupEnd end_;
};

}  // namespace lockstep::sql
