// Loads a whole SQLite database in place of what there is, by one entry: all of it, or nothing. A
// command of kind `load` has one statement, "file", whose parameter is the file. Of a longer one
// the pieces are here already (sql/restore/staged_pieces.h).
//
// What is taken is checked first, for a file that SQLite finds malformed might end every node
// later; and it becomes what this project's own databases are: of pages of 4,096 bytes, without a
// pointer map. What was answered to requests with a key is kept, here and in the file
// (sql/idempotency/keyed_answers.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/exec/connection.h"
#include "sql/restore/loose_pieces.h"
#include "wire/command.h"

namespace lockstep::sql {

// Why the bytes cannot be a database file, as far as its beginning and its length tell.
std::optional<std::string> refused_file(std::string_view bytes);

// By how many pages the connection's database may still grow; nullopt: by any number.
Result<std::optional<std::uint64_t>> pages_left_by(Connection& connection, const wire::Room& room);

// Of kind `load`, or `stage` with a wire::StagedFile.
// Precondition: the connection is a loner in no transaction. The result: no statement, or an error.
// `at`: of the entry. `loose` is only read.
Result<CommandResult> load_database(Connection& connection, LoosePieces& loose,
                                    const wire::Command& command, LogIndex at);

}  // namespace lockstep::sql
