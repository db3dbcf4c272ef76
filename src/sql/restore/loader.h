// Executes the command that loads a SQLite file or SQL text (wire/staged_file.h). The content is in
// the command, or has been uploaded before (sql/restore/uploads.h).
//
// A file replaces the database in one transaction. It is checked first, because a malformed
// database could later stop every node, and is converted to 4,096-byte pages without a pointer map.
// Its origin stamp (sql/backup/origin.h) is cleared. See sql/idempotency/carried_answers.h for what
// becomes of the idempotency keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/exec/request_runner.h"
#include "sql/restore/candidate.h"
#include "sql/restore/refused_file.h"
#include "sql/restore/uploads.h"
#include "wire/command.h"

namespace lockstep::sql {

// Preconditions: the command has a wire::load_form(), and the connection is the executor's, in no
// transaction. A load that is refused has an error of sql/load_errors.h. `at` is the index
// of the transaction's first entry.
Result<CommandResult> load_database(const LoadContext& context, RequestRunner& runner,
                                    Uploads& uploads, LogIndex at);

}  // namespace lockstep::sql
