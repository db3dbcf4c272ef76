// SQL functions whose work is bounded. One call of a function is one step of SQLite's machine, and
// nothing looks in between: SQLite's own instr(), LIKE, trim(), unhex(), json_patch(), highlight()
// and others multiply the lengths of their arguments, which can take a day. Put before them here
// are functions that answer the same wherever SQLite answers soon, and that either need no more
// than the sum of the lengths or give up after so many steps: a matter of the arguments alone,
// the same on every replica. What a call works on counts for its statement's steps (StepBudget).
//
// What an entry means follows from this: raise kSqlVersion with any change of a bound.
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
// Random bits, without which a client could choose words that full text takes hours to tell apart.
// They change nothing but time. While no connection is open.
void hash_words_by(std::uint64_t secret);
// The functions and modules that every connection has for itself; before any statement of it.
// `budget` outlives the connection. Returns SQLite's result code.
int bound_connection(sqlite3* db, StepBudget& budget);

// Counts `bytes` of work for the statement under way, if they are many: a few belong to the step.
// False: the statement is to end, and the context says so.
inline constexpr std::uint64_t kFewBytes = 256;
bool charge(sqlite3_context* context, std::uint64_t bytes);

}  // namespace lockstep::sql
