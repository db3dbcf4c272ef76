// What keeps a database that came from elsewhere from being one of ours: what SQLite finds
// malformed, and a schema that it finds sound, and from which a node would suffer later.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/sandbox/authorizer.h"

namespace lockstep::sql {

// Why the handle's database cannot be one of ours, as "its schema ..."; "": it can.
std::string schema_objection(sqlite3* db);
// What PRAGMA integrity_check says of it, or why it could not; "": all is well. Full text indexes
// of text that is elsewhere may be behind it, or alone, which is no damage. Sets to work the file's
// own expressions, on whose behalf `authorizer` judges.
// `quick`: by PRAGMA quick_check, which takes a tenth of the time, as it does not ask whether each
// index has the rows of its table.
std::string content_objection(sqlite3* db, Authorizer& authorizer, bool quick = false);
// If `objection` is SQLite's error for an unknown collation, function or module, the file may be
// intact. Returns a text that says how to provide what is missing, and otherwise nullopt.
std::optional<std::string> missing_extension(std::string_view objection);

}  // namespace lockstep::sql
