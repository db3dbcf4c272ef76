// Tells from the text of a request what it could do to its transaction. Pure; any thread.
#pragma once

#include "api/hrana/pipeline.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::api::hrana {

// Returns false only if it is certain that the pipeline commits nothing, whichever of its
// statements fail. `in_transaction` is the state of its stream before it.
[[nodiscard]] bool may_commit(const Pipeline& pipeline, bool in_transaction);

// Whether the client regards its transaction as over once it has sent the pipeline: it closes the
// stream, or its last statement is COMMIT or ROLLBACK.
[[nodiscard]] bool ends_transaction(const Pipeline& pipeline);

// Returns `none` for a stored text that is not resolved.
[[nodiscard]] sql::TransactionControl control_of(const Step& step);

[[nodiscard]] inline bool is_commit_or_rollback(sql::TransactionControl control) {
  return control == sql::TransactionControl::commit || control == sql::TransactionControl::rollback;
}

}  // namespace lockstep::api::hrana
