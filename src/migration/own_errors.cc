#include "migration/own_errors.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/text/sql_tokens.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::migration {
namespace {

constexpr std::array<std::string_view, 21> kSameEverywhere = {"constraint failed",
                                                              "no such column",
                                                              "no such index",
                                                              "no such view",
                                                              "no such trigger",
                                                              "already exists",
                                                              "already another",
                                                              "incomplete input",
                                                              "has no column named",
                                                              "values were supplied",
                                                              "values for",
                                                              "duplicate column",
                                                              "datatype mismatch",
                                                              "unrecognized token",
                                                              "not enough args",
                                                              "ambiguous column name",
                                                              "already indexed",
                                                              "more than one primary",
                                                              "cannot add a",
                                                              "does not begin with a letter",
                                                              "cannot VACUUM from within"};

// Statements for which SQLite has learnt other forms since our version ("Release History").
bool may_be_newer(std::string_view sql) {
  return sql::has_word(sql, "raise") || sql::has_word(sql, "alter") ||
         sql::has_word(sql, "reindex");
}

// As a table that is written or changed, and so is no function that gives rows.
bool names_as_target(std::string_view sql, std::string_view table) {
  const std::string name = sql::to_lower(table.substr(table.starts_with("main.") ? 5 : 0));
  SqlTokens tokens(sql);
  std::string_view before, last;
  for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
    const auto follows = [last](std::string_view word) { return is_named(last, word); };
    if (is_named(token, name) && (follows("into") || follows("update") || follows("table") ||
                                  follows("on") || (follows("from") && is_named(before, "delete"))))
      return true;
    before = std::exchange(last, token);
  }
  return false;
}

// Empty statements have no result, so which of the command's has failed is not known.
bool is_own(std::string_view error, const wire::Command& command) {
  const auto any = [&command](auto is_so) {
    return std::ranges::any_of(command.statements,
                               [&](const auto& each) { return is_so(each.sql); });
  };
  constexpr std::string_view kNoTable = "no such table: ";
  if (error.empty()) return false;
  if (error.starts_with(kNoTable))
    return !any(
        [&](std::string_view sql) { return names_as_target(sql, error.substr(kNoTable.size())); });
  if (error.ends_with("syntax error")) return any(may_be_newer);
  return std::ranges::none_of(kSameEverywhere,
                              [error](std::string_view known) { return error.contains(known); });
}

}  // namespace

std::string own_error(std::string_view command, const sql::CommandResult& result) {
  if (is_own(result.error, {})) return result.error;
  if (std::ranges::none_of(result.statements, &sql::failed)) return "";
  const auto decoded = wire::decode_command(command);
  CHECK(decoded.has_value());
  for (const sql::StatementResult& each : result.statements)
    if (const auto* error = std::get_if<sql::SqlError>(&each.outcome);
        error != nullptr && is_own(error->text, *decoded))
      return error->text;
  return "";
}

}  // namespace lockstep::migration
