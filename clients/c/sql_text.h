// What the library reads from the text of a statement, and the few changes that it makes to it.
#pragma once

#include <compare>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/stream/statement.h"

namespace lockstep::library {

// Returns the first statement with its semicolon. The text ends at a zero byte, or after `size_max`
// bytes. The time depends on the statement's length, and not on the text's.
std::string_view first_statement(const char* text, std::size_t size_max);
// The text has only white space, comments and semicolons.
bool is_blank(std::string_view sql);
bool has_comment(std::string_view sql);
// The statement is an INSERT OR FAIL or an UPDATE OR FAIL.
bool has_or_fail(std::string_view sql);
// Takes the first token off `sql`, after any empty statements.
std::string_view first_word(std::string_view& sql);
// Returns 1 for EXPLAIN, 2 for EXPLAIN QUERY PLAN, and otherwise 0.
int explain_mode(std::string_view sql);
// Returns the statement without its own EXPLAIN, and with that of `mode`.
std::string with_explain_mode(std::string_view sql, int mode);
bool controls_transaction(const client::Statement& statement);

// Returns what the server must run so that `sql` has the result that it has on the file at `path`.
// Errc::refused: there is no such statement.
Result<client::Statement> translate(std::string sql, const std::string& path, bool is_read_only);

// Something that can mean one thing in the program and another on the server.
struct Name {
  std::string kind;  // "function", "collation", "module" or "modifier".
  std::string text;  // It is in lower case.
  friend std::strong_ordering operator<=>(const Name&, const Name&) = default;
};
using Names = std::set<Name>;
// It stands for the modifiers 'localtime' and 'utc', which both depend on the time zone.
inline Name local_time_name() {
  return {"modifier", "localtime"};
}
bool is_zone_modifier(std::string_view text);
// The token calls the function of the same name without parentheses.
bool is_function_keyword(std::string_view token);

// Returns the names that `sql` may use. `has_zone_argument` tells whether any of its arguments is a
// zone modifier. possible_users_query() must find each object of a schema in which this finds one.
Names names_used(std::string_view sql, bool has_zone_argument);

}  // namespace lockstep::library
