// Enforces the options and limits that a program has set on its handle, and that the server does
// not know. options.txt classifies all options. The caller holds the connection's mutex.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>

#include "client/stream/statement.h"
#include "errors.h"

namespace lockstep::library {

// `option` is a flag of sqlite3_db_config().
bool is_option_on(sqlite3* db, int option);

// Returns the error that the connection's options give one statement when it is compiled.
Verdict check_text(sqlite3* db, std::string_view sql, bool has_parser_limit);
// Returns why the statement must not run with the connection's options.
Verdict check_options(sqlite3* db, const client::Statement& statement);
// Fails if the statement uses a virtual table, for SQLITE_PREPARE_NO_VTAB. It takes one request.
Verdict refuse_virtual_tables(sqlite3* db, std::string_view sql);

// Writes a line to standard error, unless the process has written it before. The number of
// different texts must be bounded. Any thread may call it.
void warn_once(std::string_view text) noexcept;

}  // namespace lockstep::library
