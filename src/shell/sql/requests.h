// Runs SQL through rqlite's endpoints, where a stream cannot (docs/guide/shell.md). A node forgets
// PRAGMAs with each request, so those of the session go along. These functions report their errors.
#pragma once

#include "client/stream/statement.h"
#include "shell/session/session.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

void run_by_request(Session& session, const client::Statement& statement);
// For a query of the shell's own, which is never sent as a write.
void read_by_request(Session& session, const client::Statement& query);
void commit_by_request(Session& session, const ScriptTransaction& transaction);

// Only /db/load accepts the statistics and virtual tables of a sqlite3 dump.
Status commit_as_dump(Session& session, const ScriptTransaction& transaction);

}  // namespace lockstep::shell
