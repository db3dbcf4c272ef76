// Loads a whole SQLite database in place of what there is, by one entry: all of it, or nothing. A
// command of kind `load` has one statement, "file", whose parameter is the file. Of a longer one
// the pieces are here already (sql/restore/staged_pieces.h).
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
#include "sql/restore/loose_pieces.h"
#include "wire/command.h"

namespace lockstep::sql {

// An entry must have the same effect whenever it is applied, so it says which rules it follows.
enum class LoadVersion : std::uint8_t {
  // Release 0.1.0: refuses UTF-16 and reserved bytes, and converts by VACUUM, which changes rowids.
  v1,
  v2,  // Converts any file with copy_rows().
};
// Version 2 has this statement instead of "file", or a staged load's name starts with this prefix.
inline constexpr std::string_view kFileV2 = "file-v2";
inline constexpr std::string_view kStagedV2 = "v2-";
LoadVersion version_of_staged(std::string_view load);

// Why the bytes cannot be a database file, as far as its beginning and its length tell.
std::optional<std::string> refused_file(std::string_view bytes, LoadVersion version);

// By how many pages the connection's database may still grow; nullopt: by any number.
Result<std::optional<std::uint64_t>> pages_left_by(Connection& connection, const wire::Room& room);

// Of kind `load`, or `stage` with a wire::StagedFile.
// Precondition: the connection is a loner in no transaction. The result: no statement, or an error.
// `at`: of the entry. `loose` is only read.
Result<CommandResult> load_database(Connection& connection, LoosePieces& loose,
                                    const wire::Command& command, LogIndex at);

}  // namespace lockstep::sql
