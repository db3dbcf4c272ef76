// Computed indexes: indexes on expressions or on virtual generated columns, and partial indexes.
// Their entries depend on how SQLite evaluates expressions, which changes between versions
// (round(), log10(), the conversion of REAL to TEXT). A stale one gives wrong query results and
// fails writes as corrupt, so they are checked when a database comes from another SQLite.
#pragma once

#include <string>
#include <vector>

struct sqlite3;

namespace lockstep::sql {

struct IndexRefresh {
  // SQLite's result code if the work was cut short, as by an interruption or a full disk.
  int code = 0;
  std::vector<std::string> rebuilt;  // names of indexes
  // A sentence for each table or index that could not be checked or rebuilt and stays as it was,
  // such as a unique index whose keys now collide.
  std::vector<std::string> problems;
};

// Checks each table of the main database that has computed indexes, and rebuilds those indexes if
// the check fails. Precondition of both functions: the authorizer allows everything.
IndexRefresh refresh_computed_indexes(sqlite3* db);

// Does the same, unless the file's header says that this version of SQLite wrote it last. It then
// writes the header, so that the check runs once. Call it before any other write, because SQLite
// updates that version number whenever it writes page 1.
IndexRefresh refresh_computed_indexes_of_other_version(sqlite3* db);

}  // namespace lockstep::sql
