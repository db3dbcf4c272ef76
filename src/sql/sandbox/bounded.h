// Limits on single calls of SQL functions. SQLite cannot interrupt a call, and the time of its
// instr(), LIKE, trim(), unhex(), json_patch(), highlight() and others is the product of the
// lengths of their arguments, which can be a day. The replacements here give the same results. They
// either take linear time or return an error when the work would exceed a limit. A call on long
// values also checks for an interruption, and counts for the statement's steps (StepBudget).
//
// Without access to SQLite's internals (deps/include/sqlite3_shim.h), only instr(), replace(),
// trim() and unhex() are replaced. The others need SQLite's own code, or would lose their indexes.
#pragma once

#include <cstdint>

#include "sql/sandbox/step_budget.h"

struct sqlite3;
struct sqlite3_context;

namespace lockstep::sql {

// Bytes that a function reads or writes in about the time of one step of the machine.
inline constexpr std::uint64_t kBytesPerStep = StepBudget::kBytesPerStep;
// The most steps of its own that a function does in one call beyond a few for each byte, where it
// cannot do with the sum of its arguments' lengths; and the most bytes that SQLite's own goes
// through. About a tenth of a second, and some tenths.
inline constexpr std::uint64_t kCallStepsMax = std::uint64_t{1} << 26;
inline constexpr std::uint64_t kCallBytesMax = std::uint64_t{1} << 30;
// The longest argument of CREATE VIRTUAL TABLE; the longest text to search for in full text, and
// the longest row there: a phrase takes some ten nanoseconds for each of its words and each place
// where the first one is.
inline constexpr std::uint64_t kModuleArgumentBytesMax = 16 << 10;
inline constexpr std::uint64_t kMatchBytesMax = 4 << 10;
inline constexpr std::uint64_t kFullTextRowBytesMax = 16 << 20;

// Once per process, after SQLite is initialised and before its first connection.
void bound_functions();
// The functions and modules that every connection has for itself; before any statement of it.
// `budget` outlives the connection. Returns SQLite's result code.
int bound_connection(sqlite3* db, StepBudget& budget);

// Counts `bytes` of work for the statement under way, if they are many: a few belong to the step.
// False: the statement is to end, and the context says so.
inline constexpr std::uint64_t kFewBytes = 256;
bool charge(sqlite3_context* context, std::uint64_t bytes);
// The same for a virtual table, which must return SQLITE_INTERRUPT if this returns false.
bool charge(sqlite3* db, std::uint64_t bytes);

}  // namespace lockstep::sql
