// Values as SQL text, from which SQLite makes the same values again.
#pragma once

#include <string>
#include <string_view>

struct sqlite3_stmt;

namespace lockstep::sql {

void append_literal(std::string& out, std::string_view text);
// Of the row at which the statement stands.
void append_literal(std::string& out, sqlite3_stmt* row, int column);

}  // namespace lockstep::sql
