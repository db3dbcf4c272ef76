// Runs SQL through rqlite's endpoints, where a stream cannot (docs/guide/shell.md). A node forgets
// PRAGMAs with each request, so those of the session go along. These functions report their errors.
#pragma once

#include "client/stream/statement.h"
#include "shell/session/session.h"
#include "shell/sql/connection.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

inline constexpr char kQueriesShowNothing[] =
    "Warning: after PRAGMA foreign_keys, the queries and checks in a transaction show no results. "
    "Run them again now.";

// `connection` is null unless the shell has a stream, whose counters the statement then continues.
void run_by_request(Session& session, const client::Statement& statement, Connection* connection);
// For a query of the shell's own, which is never sent as a write.
void read_by_request(Session& session, const client::Statement& query);
// For a transaction that only reads. It is linearizable, as on a stream.
void read_by_request(Session& session, const ScriptTransaction& transaction);
// For a shell without a stream. One with a stream uses Committer.
void commit_by_request(Session& session, const ScriptTransaction& transaction);
Error with_dump_advice(Error error);

// Only /db/load accepts the statistics and virtual tables of a sqlite3 dump.
Status commit_as_dump(Session& session, const ScriptTransaction& transaction);

}  // namespace lockstep::shell
