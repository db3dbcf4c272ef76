// highlight(), snippet() and bm25() of FTS5, bounded (sql/sandbox/bounded.h). SQLite's own
// highlight() copies all that it has written so far with each piece it adds, and its snippet()
// looks at each place where something was found for each of them.
#pragma once

struct sqlite3;

namespace lockstep::sql {

// Of one connection. Returns SQLite's result code.
int install_highlight(sqlite3* db);

}  // namespace lockstep::sql
