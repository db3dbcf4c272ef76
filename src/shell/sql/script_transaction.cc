#include "shell/sql/script_transaction.h"

#include <utility>

#include "base/text/sql_tokens.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {

bool has_returning(const client::Statement& statement) {
  return statement.changes_rows && has_keyword(statement.sql, "returning");
}

bool returns_stored_rows(const client::Statement& statement) {
  if (!has_returning(statement)) return false;
  std::string_view sql = statement.sql;
  return !is_one_of(next_token(sql), {"insert", "replace"}) || has_keyword(sql, "select");
}

bool prints_rows(const client::Statement& statement) {
  const std::string& pragma = statement.pragma;
  if (pragma.empty()) return is_read(statement) || has_returning(statement);
  // The argument of any other PRAGMA is a value to set, which at most is printed again.
  if (pragma.ends_with("info") || pragma.ends_with("_list") || pragma.ends_with("_check"))
    return true;
  const auto tokens = first_tokens(statement.sql);
  return is_read(statement) &&
         std::ranges::count(tokens, "=") + std::ranges::count(tokens, "(") == 0;
}

bool names_time(std::span<const client::Statement> statements) {
  return std::ranges::any_of(statements, names_current_time, &client::Statement::sql);
}

bool ScriptTransaction::add(client::Statement statement, std::uint64_t line, std::string place) {
  const bool prints = prints_rows(statement);
  if (prints) printing.push_back(statements.size());
  statements.push_back(std::move(statement));
  lines.push_back(line);
  places.push_back(std::move(place));
  return prints;
}

bool ScriptTransaction::prints_only_at_end() const {
  if (printing.empty()) return true;
  std::span rest = std::span(statements).subspan(printing.front());
  if (rest.back().kind == client::Statement::Kind::release) rest = rest.first(rest.size() - 1);
  return std::ranges::all_of(rest, is_read);
}

}  // namespace lockstep::shell
