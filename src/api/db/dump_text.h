// SQL text for /db/load, as the sqlite3 and rqlite shells write it, made into one that a node
// takes. That happens before it is proposed, so the log knows nothing of dumps. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::api {

// Returns the text with every statement on its original line, and with these changes:
// - Rows of sqlite_stat1 and sqlite_stat4, which no request may write, give way to one ANALYZE.
// - `PRAGMA writable_schema`, and a `PRAGMA foreign_keys` that nothing follows, are left out.
// - unistr('...'), which sqlite3 3.50 and later writes, becomes a plain literal.
// Errc::invalid, with the text of a 400 response: there is no statement, or the text ends with
// ROLLBACK or inside a transaction. Precondition: `dump` came from decode_sql_text().
Result<std::string> loadable_text(std::string_view dump);

// Whether the text creates virtual tables by inserting into the schema table, which no request may.
bool edits_schema(std::string_view dump);

}  // namespace lockstep::api
