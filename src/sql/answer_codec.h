// Answers as bytes, so that one can be given a second time (sql/idempotency/keyed_answers.h). All
// of a CommandResult but how long its statements took.
//
// Format: u8 version (1), string error, u32 number of statements, then of each u8 what:
//   0 nothing
//   1 counters: i64 last insert id, i64 rows affected
//   2 rows: u32 number of columns, of each string name, string declared type and string table, u32
//     number of cells, then of each u8 tag and value as in commands (wire/command.h)
//   3 an error: string text, bool rows were wanted
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "sql/result.h"

namespace lockstep::sql {

std::string encode_answer(const CommandResult& answer);
// Of statements that succeeded only that they did.
std::string encode_errors(const CommandResult& answer);
// Errc::corrupt unless the bytes are exactly one answer.
Result<CommandResult> decode_answer(std::string_view bytes);

}  // namespace lockstep::sql
