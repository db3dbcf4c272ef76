// SQLite has no hook for savepoints or for the rollback of one failed statement, but it reports
// both to the virtual tables that a transaction has written. This table is always empty, and exists
// only to pass those reports on to a ChangeBuffer.
#pragma once

struct sqlite3;

namespace lockstep::sql {

class ChangeBuffer;

// Makes the table part of the open transaction. The authorizer refuses this to clients.
inline constexpr char kJoinTransaction[] = "DELETE FROM main.sqlite_lockstep_savepoints";

// `buffer` outlives the connection. Returns SQLite's code.
int add_savepoint_table(sqlite3* db, ChangeBuffer& buffer);

}  // namespace lockstep::sql
