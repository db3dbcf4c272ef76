// Splits an SQL script, such as a dump, into statements, and names the place of a failed one.
// Everything here is pure and accepts any text.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/text/sql_tokens.h"

namespace lockstep::sql {

struct ScriptStatement {
  std::string_view text;                    // from its first token to its semicolon, if it has one
  std::size_t offset = 0;                   // of `text` in the script
  std::array<std::string_view, 6> first{};  // its first tokens; "" where it has fewer
  bool has_semicolon = false;

  // Whether token number `at` is this keyword or name, which is given in lower case.
  [[nodiscard]] bool has(std::size_t at, std::string_view word) const {
    return is_named(first.at(at), word);
  }
  [[nodiscard]] bool inserts_into(std::string_view table) const {
    return has(0, "insert") && has(1, "into") && has(2, table);
  }
  // The sqlite3 shell dumps a virtual table as a row of the schema table.
  [[nodiscard]] bool edits_schema() const {
    return inserts_into("sqlite_schema") || inserts_into("sqlite_master");
  }
};

class Script {
 public:
  // The text outlives the Script and its statements.
  explicit Script(std::string_view text) : text_(text) {}
  // Returns the next statement that is not empty, or nullopt at the end of the text.
  std::optional<ScriptStatement> next();

 private:
  std::string_view text_;
  std::size_t next_ = 0;  // The end of the last statement.
};

// Returns "line 13: INSERT INTO t VALUES(...", with at most 60 bytes of the statement.
std::string place_of(std::uint64_t line, std::string_view statement);
// Returns the name, in lower case and without its quotes, of the table, index, view or trigger that
// the statement creates, also by a row of the schema table; "" if it creates none.
std::string name_created_by(const ScriptStatement& statement);

}  // namespace lockstep::sql
