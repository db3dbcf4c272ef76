// The little that must be known of SQL text before or beside SQLite's own parser: its first word,
// and rqlite's list of PRAGMAs that fail a whole request. Everything else is the authorizer's.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::sql {

// As SQLite's tokenizer has it: white space, and what words are of. (In names there is '$', too.)
bool is_space(char c);
bool is_word(char c);
// ASCII only, as SQLite's keywords are.
std::string to_lower(std::string_view text);
// The first word in lower case, after white space, comments and empty statements; "" if none.
std::string first_word(std::string_view sql);
// Whether that is `word`, which is in lower case and not empty.
bool begins_with_word(std::string_view sql, std::string_view word);
// Whether a statement with this first word only reads or writes rows: it leaves the schema, the
// transaction and the settings alone.
bool is_row_word(std::string_view word);
// True if nothing but white space, comments and semicolons is left.
bool is_blank(std::string_view sql);
// rqlite's check (contract 6.5): the text begins with a PRAGMA that would change how the database
// is stored. Anchored at the first word; the authorizer deals with later statements.
bool is_disallowed_pragma(std::string_view sql);

}  // namespace lockstep::sql
