// The SQL functions that Lockstep adds to SQLite's own (docs/reference/sql-functions.md). They have
// the names and the results of those that Django defines for SQLite. A result depends on the
// arguments alone, and each call is bounded as sql/sandbox/bounded.h describes.
#pragma once

struct sqlite3;
struct sqlite3_context;
struct sqlite3_value;

namespace lockstep::sql {

// Defines all but rand(), which needs the request's seed (sql/sandbox/functions.h). Returns
// SQLite's result code.
int install_library(sqlite3* db);

// Defines a scalar function so that any other definition of its name takes precedence, and can be
// made at any time. `function` must check the number of its arguments. `flags` has no encoding.
int define_fallback(sqlite3* db, const char* name, int flags, void* data,
                    void (*function)(sqlite3_context*, int, sqlite3_value**));

// Returns whether `count` is `expected`. If not, the call of the function `name` has failed.
bool check_argument_count(sqlite3_context* context, const char* name, int count, int expected);

}  // namespace lockstep::sql
