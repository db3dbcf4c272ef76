// Loads SQL text from a temporary file, in memory that does not grow with its length. Executor's
// worker only.
#pragma once

#include "sql/exec/request_runner.h"
#include "sql/restore/candidate.h"

namespace lockstep::sql {

// Runs the text against the existing database, as one request with one result. The error of a
// statement names its line. Errc::invalid: the text was refused before anything ran.
Result<CommandResult> run_script(const LoadContext& context, RequestRunner& runner,
                                 env::File& text);

// Returns the database file that the text builds. Errc::invalid: it was refused, or a statement
// failed.
Result<std::unique_ptr<env::File>> database_from_script(const LoadContext& context,
                                                        env::File& text);

}  // namespace lockstep::sql
