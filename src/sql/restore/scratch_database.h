// Runs an SQL script in an empty in-memory database, before anything is proposed. This is how a
// dump replaces the database in one log entry, and how a dump of the sqlite3 shell, which writes
// virtual tables straight into the schema and their shadow tables, becomes loadable.
//
// The script may do what a request may do, and can reach no file. The database may grow to
// kScratchBytesMax; memory and work are bounded too. Any worker thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::sql {

inline constexpr std::uint64_t kScratchBytesMax = 512u << 20;

// What the date and time functions and random() see.
struct ScriptContext {
  WallTime now;
  std::uint64_t seed = 0;
};

// Errc::invalid: a statement failed, and the text names it and its line. Errc::busy: out of memory.
// Returns the database file that the script builds.
Result<std::string> file_from_script(std::string_view script, const ScriptContext& context);
// Returns a dump of that database (sql/backup/dump.h), which an ordinary request can execute.
Result<std::string> dump_from_script(std::string_view script, const ScriptContext& context);

}  // namespace lockstep::sql
