// The SQL functions that Lockstep adds to SQLite's own (docs/reference/sql-functions.md). They have
// the names and the results of those that Django defines for SQLite. Apart from rand(), a
// result depends on the arguments alone, and each call is bounded as sql/sandbox/bounded.h
// describes.
#pragma once

struct sqlite3;
struct sqlite3_context;

namespace lockstep::sql {

class FunctionState;

// Defines all but rand(). Both return SQLite's result code.
int install_library(sqlite3* db);
// Defines rand(), which follows the request's seed. `state` outlives the connection.
int install_rand(sqlite3* db, FunctionState& state);

// Returns whether `count` is `expected`. If not, the call of the function `name` has failed.
bool check_argument_count(sqlite3_context* context, const char* name, int count, int expected);

}  // namespace lockstep::sql
