// A keyed write creates the table sqlite_lockstep_keys, which a SQLite file would not have.
#pragma once

#include <string>

namespace lockstep::client {

// Gives a SELECT that names sqlite_master, sqlite_schema or pragma_table_list a common table
// expression of that name, without the node's system tables. Other forms stay as they are, such as
// those that use a rowid or mention a system table: an extra row loses nothing.
std::string without_system_tables(const std::string& sql);

}  // namespace lockstep::client
