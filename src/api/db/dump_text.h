// SQL text for /db/load, as the sqlite3 and rqlite shells write it, made into one that a node
// takes. That happens before it is proposed, so the log knows nothing of dumps. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::api {

// Without rows of sqlite_stat1 and sqlite_stat4, which nobody may write by hand: ANALYZE before the
// last COMMIT, or at the end, finds them anew. And without a `PRAGMA foreign_keys` at the very end,
// where it would hold for nothing. Errc::invalid, with the text of a 400 answer: it has a zero
// byte, at which SQLite would stop reading without a word; or it makes virtual tables by editing
// the schema.
Result<std::string> loadable_text(std::string_view dump);

}  // namespace lockstep::api
