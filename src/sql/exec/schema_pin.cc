#include "sql/exec/schema_pin.h"

#include <sqlite3.h>

#include <utility>

#include "base/bugs.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {

void SchemaPin::close() {
  sqlite3_finalize(std::exchange(statement_, nullptr));
}

void SchemaPin::release() {
  if (!is_held_ && std::exchange(is_taken_, false)) sqlite3_reset(statement_);
}

int SchemaPin::hold() {
  const int code = take();
  is_held_ = code == SQLITE_OK;
  return code;
}

void SchemaPin::end_hold() {
  is_held_ = false;
  release();
}

int SchemaPin::take() {
  if (is_taken_) return SQLITE_OK;
  sqlite3* const db = connection_.handle();
  const TrustScope trust(connection_.authorizer(), Trust::host);
  error_.clear();
  if (statement_ == nullptr) {
    const int prepared = sqlite3_prepare_v3(db, "PRAGMA main.schema_version", -1,
                                            SQLITE_PREPARE_PERSISTENT, &statement_, nullptr);
    if (prepared != SQLITE_OK) return prepared;
  }
  if (const int stepped = sqlite3_step(statement_); stepped != SQLITE_ROW) {
    sqlite3_reset(statement_);
    return stepped;
  }
  const int cookie = sqlite3_column_int(statement_, 0);
  if (cookie != cookie_ && !LOCKSTEP_BUG(old_schema_kept)) {
    ++changes_;
    const int loaded =
        sqlite3_exec(db, "SELECT 1 FROM main.sqlite_schema LIMIT 0", nullptr, nullptr, nullptr);
    if (loaded != SQLITE_OK) {
      error_ = sqlite3_errmsg(db);
      sqlite3_reset(statement_);  // This clears SQLite's message.
      return loaded;
    }
    cookie_ = cookie;
  }
  is_taken_ = true;
  return SQLITE_OK;
}

}  // namespace lockstep::sql
