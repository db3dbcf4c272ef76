// Draws the statements of a generated transaction, which several kinds of client send.
#pragma once

#include "base/rng.h"
#include "sim/features/sql/client_sql.h"

namespace lockstep::sim::generated {

// The list begins with BEGIN, and ends with `last_queries` and a COMMIT or ROLLBACK. With
// `sets_quoting`, it may turn double-quoted strings off or on.
StatementList draw_transaction(ClientSql& sql, Rng& rng, bool sets_quoting,
                               const StatementList& last_queries);

}  // namespace lockstep::sim::generated
