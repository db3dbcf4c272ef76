// Runs an SQL script in an empty database in a temporary file. This is how a dump replaces the
// database, and how a dump of the sqlite3 shell, which writes virtual tables straight into the
// schema and their shadow tables, becomes loadable.
//
// The script may do what a request may do, and only the disk bounds its database. Executor's worker
// only.
#pragma once

#include <memory>

#include "sql/restore/candidate.h"
#include "sql/restore/dump_text.h"

namespace lockstep::sql {

// Errc::invalid: a statement failed, and the text names it and its line. Errc::over_quota: the
// database exceeds the disk quota.
// Returns the database file that the script builds.
Result<std::unique_ptr<env::File>> file_from_script(const LoadContext& context, DumpReader& script);
// Returns a dump of that database (sql/backup/dump.h), which an ordinary request can execute.
Result<std::unique_ptr<env::File>> dump_from_script(const LoadContext& context, DumpReader& script);

}  // namespace lockstep::sql
