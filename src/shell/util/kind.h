// What a statement is to a shell that collects transactions, repeats reads at another node, and
// knows that a PRAGMA of one request is forgotten in the next.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::shell {

enum class Kind {
  begin,      // BEGIN, alone or with the words that may follow it
  commit,     // COMMIT or END
  rollback,   // ROLLBACK, not to a savepoint
  savepoint,  // outside of a transaction it begins one
  release,
  rollback_to,
  read,             // cannot change anything, so that it may be asked twice
  foreign_keys_on,  // PRAGMA foreign_keys = ...
  foreign_keys_off,
  other,
};
Kind kind_of(std::string_view sql);
// The first InternalTables::kTokens tokens, without comments.
std::vector<std::string_view> first_tokens(std::string_view sql);
// Whether it inserts into SQLite's schema or statistics, as dumps of the sqlite3 shell do.
bool fills_internal_table(std::string_view sql);
bool is_pragma(std::string_view sql);
bool has_returning(std::string_view sql);
// Whether it creates a TEMP table, view or trigger, which lasts only for its request.
bool creates_temp_object(std::string_view sql);
// Returns the statement in a form that a semicolon can follow without becoming part of a comment.
std::string terminable(const std::string& sql);
// A statement of kind foreign_keys_on or foreign_keys_off.
std::string foreign_keys_pragma(bool on);
// Without quotes, in lower case. Precondition: of kind savepoint, release or rollback_to.
std::string savepoint_of(std::string_view sql);

}  // namespace lockstep::shell
