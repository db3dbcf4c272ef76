#include "sql/exec/counters.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

namespace lockstep::sql {

CounterState counters_of(sqlite3* db) {
  return {.last_insert_id = sqlite3_last_insert_rowid(db),
          .rows_affected = lockstep_sqlite3_changes(db)};
}

void set_counters(sqlite3* db, const CounterState& wanted) {
  lockstep_sqlite3_set_changes(db, wanted.rows_affected);
  sqlite3_set_last_insert_rowid(db, wanted.last_insert_id);
}

}  // namespace lockstep::sql
