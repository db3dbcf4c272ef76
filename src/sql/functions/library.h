// The SQL functions that Lockstep adds to SQLite's own (docs/reference/sql-functions.md). They have
// the names and the results of those that Django defines for SQLite, or libSQL for vectors. Apart
// from rand() and the UUIDs, a result depends on the arguments alone. Each call is bounded as
// sql/sandbox/bounded.h describes.
#pragma once

#include <vector>

struct sqlite3;
struct sqlite3_context;

namespace lockstep::sql {

class FunctionState;

// Defines all but the random functions. Both return SQLite's result code.
int install_library(sqlite3* db);
// Defines rand() and the UUIDs, which follow the request's seed. `state` outlives the connection.
int install_random_functions(sqlite3* db, FunctionState& state);

// The functions for which is_extension_function() must be exact: the random ones, because a
// transaction can repeat only ours, and the aggregates that give way to an extension.
std::vector<const char*> functions_that_mind_extensions();

// Returns whether `count` is `expected`. If not, the call of the function `name` has failed.
bool check_argument_count(sqlite3_context* context, const char* name, int count, int expected);

}  // namespace lockstep::sql
