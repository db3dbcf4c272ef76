// What the shell needs to know of a statement's text, beyond the kind that client::Statement gives.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/stream/statement.h"

namespace lockstep::shell {

// The first InternalTables::kTokens tokens, without comments.
std::vector<std::string_view> first_tokens(std::string_view sql);
// Whether it inserts into SQLite's schema or statistics, as dumps of the sqlite3 shell do.
bool fills_internal_table(std::string_view sql);
// `keyword` is in lower case.
bool has_keyword(std::string_view sql, std::string_view keyword);
// Whether it asks for the current time. A default, a view or a trigger may do that unseen.
bool names_current_time(std::string_view sql);
// Whether it creates a TEMP table, view or trigger, which lasts only for its request.
bool creates_temp_object(std::string_view sql);
// Returns the statement in a form that a semicolon can follow without becoming part of a comment.
std::string terminable(const std::string& sql);
// Whether it sets PRAGMA foreign_keys to a plain word, which needs no node to check it.
bool switches_foreign_keys(const client::Statement& statement);
std::string foreign_keys_pragma(bool on);
// The name in a SAVEPOINT, RELEASE or ROLLBACK TO, without quotes and in lower case.
std::string savepoint_of(std::string_view sql);

}  // namespace lockstep::shell
