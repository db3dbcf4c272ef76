// Loads a whole SQLite database in place of what there is, in one transaction of the executor. A
// command of kind `load` has one statement, "file", whose parameter is the file. A longer one has
// been uploaded before (sql/restore/uploads.h).
//
// What is taken is checked first, for a file that SQLite finds malformed might end every node
// later; and it becomes what this project's own databases are: of pages of 4,096 bytes, without a
// pointer map. What was answered to requests with a key is kept, here and in the file
// (sql/idempotency/keyed_answers.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/exec/connection.h"
#include "sql/restore/uploads.h"
#include "wire/command.h"

namespace lockstep::sql {

// Why the bytes cannot be a database file, as far as its beginning and its length tell.
std::optional<std::string> refused_file(std::string_view bytes);

// Of kind `load`, or `stage` with a wire::StagedFile.
// Precondition: the connection is the executor's, in no transaction. The result: no statement, or
// an error. `at`: of the transaction's first entry.
Result<CommandResult> load_database(Connection& connection, Uploads& uploads,
                                    const wire::Command& command, LogIndex at);

}  // namespace lockstep::sql
