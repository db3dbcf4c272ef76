// instr(), replace(), LIKE, GLOB, trim(), unhex(), json_patch() and strftime(), bounded
// (sql/sandbox/bounded.h).
#pragma once

#include <cstdint>

#include "sql/sandbox/bounded.h"

struct sqlite3;
struct sqlite3_context;
struct sqlite3_value;

namespace lockstep::sql {

// Replaces the built-in functions of all connections, if the shim can. Once per process.
void replace_text_functions(sqlite3* db);
// PRAGMA case_sensitive_like gives a connection its own LIKE. This bounds it, once it is off again.
void replace_like_again(sqlite3* db);
// Registers on this connection those that were not replaced and do not need SQLite's own code.
// Returns SQLite's result code.
int override_text_functions(sqlite3* db);

// SQLite's own, for tests that compare; null: no such function was replaced.
using SqlFunction = void (*)(sqlite3_context*, int, sqlite3_value**);
SqlFunction own_text_function(const char* name, int arguments);

// Up to this product of two lengths SQLite's own function is called: it is soon done.
inline constexpr std::uint64_t kSoonDoneMax = std::uint64_t{1} << 22;

}  // namespace lockstep::sql
