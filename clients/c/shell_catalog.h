// Runs the queries with which the `sqlite3` shell shows the schema and completes names. They call
// functions that only the shell has. So they run on the in-memory connection, with the rows of the
// cluster's catalog written into their text, and without the tables sqlite_lockstep_*.
#pragma once

#include <sqlite3.h>

#include <string_view>

namespace lockstep::library {

bool is_catalog_query(std::string_view sql);
// Takes a request for each catalog table. Returns a result code, and sets the connection's error.
// The caller holds the connection's mutex.
int prepare_catalog_query(sqlite3* db, std::string_view sql, sqlite3_stmt*& handle);

}  // namespace lockstep::library
