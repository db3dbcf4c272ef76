// Full text and Geopoly, bounded (sql/sandbox/bounded.h): their functions, and what may be asked of
// them.
#pragma once

struct sqlite3;

namespace lockstep::sql {

// Of one connection, before any statement of it. Returns SQLite's result code.
// Precondition: lockstep_sqlite3_has_internals.
int bound_modules(sqlite3* db);

}  // namespace lockstep::sql
