// Tells from the text of a request what it could do to its transaction, and what its key can store.
// Pure; any thread.
#pragma once

#include <cstddef>
#include <string_view>

#include "api/hrana/pipeline.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::api::hrana {

// Returns false only if it is certain that the pipeline commits nothing, whichever of its
// statements fail. `in_transaction` is the state of its stream before it.
[[nodiscard]] bool may_commit(const Pipeline& pipeline, bool in_transaction);

// Whether the client regards its transaction as over once it has sent the pipeline: it closes the
// stream, or its last statement is COMMIT or ROLLBACK.
[[nodiscard]] bool ends_transaction(const Pipeline& pipeline);

// A chain is a pipeline whose response follows from the outcomes of its statements alone. It has
// one `execute`, or one batch in which each step runs only if the one before has succeeded, and
// then nothing but `get_autocommit` and `close`. Returns its number of statements, or 0 if it is
// none.
[[nodiscard]] std::size_t chain_length(const Pipeline& pipeline);

// What repeated_response() needs of a pipeline. It copies no command.
[[nodiscard]] Pipeline outline_of(const Pipeline& pipeline);

// Returns `none` for a stored text that is not resolved.
[[nodiscard]] sql::TransactionControl control_of(const Step& step);

// Whether the first word allows the statement to write. A SELECT does not count.
[[nodiscard]] bool looks_like_write(std::string_view text);
[[nodiscard]] bool looks_like_write(const Step& step);

[[nodiscard]] inline bool is_commit_or_rollback(sql::TransactionControl control) {
  return control == sql::TransactionControl::commit || control == sql::TransactionControl::rollback;
}

}  // namespace lockstep::api::hrana
