// Copies a database, row by row, into an empty one. The copy has the page size, text encoding and
// other file options of the target. Unlike VACUUM, this keeps every rowid: full-text indexes and
// applications refer to rows by rowid even in tables without an INTEGER PRIMARY KEY.
#pragma once

#include <string>

struct sqlite3;

namespace lockstep::sql {

// Returns SQLite's error text, or "" on success. After a failure `to` must be discarded.
// Preconditions: schema_objection() accepts `from`; neither connection is in a transaction; the
// authorizer of each allows everything.
std::string copy_rows(sqlite3* from, sqlite3* to);

}  // namespace lockstep::sql
