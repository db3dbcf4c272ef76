// Checks the schema of a database file for text that is too deep for SQLite (sql/util/nesting.h),
// before SQLite parses it.
#pragma once

#include <string>

struct sqlite3;

namespace lockstep::sql {

// Why the schema must not be loaded, or "". Damage is left for the first ordinary statement to
// report. Call it before any other statement, or after editing sqlite_schema: it discards the
// schema in memory and turns writable_schema off. Precondition: the authorizer allows everything.
std::string too_deep_schema(sqlite3* db);

}  // namespace lockstep::sql
