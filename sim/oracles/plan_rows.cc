#include "sim/oracles/plan_rows.h"

#include <algorithm>
#include <cstddef>
#include <variant>

namespace lockstep::sim {
namespace {

sql::Rows* rows_of_table(sql::CommandResult& table) {
  return table.statements.empty() ? nullptr
                                  : std::get_if<sql::Rows>(&table.statements.front().outcome);
}

// A trigger on e2 inserts into the table too.
bool may_add_to_er(const wire::Statement& statement) {
  return statement.sql.starts_with("INSERT INTO er(") ||
         statement.sql.starts_with("INSERT INTO e2 ");
}

// GROUP BY sorts with any plan, and the other sources of rows have one possible order.
bool takes_rows_from_plan(const wire::Statement& statement) {
  return statement.sql.starts_with("INSERT INTO er(") && statement.sql.contains(" e2") &&
         !statement.sql.contains("GROUP BY");
}

}  // namespace

bool PlanRows::may_add_rows(const wire::Command& command) {
  return std::ranges::any_of(command.statements, may_add_to_er);
}

void PlanRows::note(const wire::Command& command, std::int64_t before, std::int64_t after) {
  // SQLite uses the rowids of the last rows again once they are deleted.
  rowids_.erase(rowids_.upper_bound(before), rowids_.end());
  if (std::ranges::none_of(command.statements, takes_rows_from_plan)) return;
  for (std::int64_t rowid = before + 1; rowid <= after; ++rowid) rowids_.insert(rowid);
}

void PlanRows::hide_values(sql::CommandResult& table) const {
  sql::Rows* const rows = rows_of_table(table);
  if (rows == nullptr) return;
  const std::size_t width = rows->columns.size();
  for (std::size_t at = 0; at < rows->cells.size(); at += width)
    if (rowids_.contains(std::get<std::int64_t>(rows->cells[at])))
      for (std::size_t column = 1; column < width; ++column)
        rows->cells[at + column] = wire::Null{};
}

void hide_choice_of_joined_row(sql::CommandResult& table) {
  sql::Rows* const rows = rows_of_table(table);
  if (rows == nullptr) return;
  const std::size_t width = rows->columns.size();
  for (std::size_t at = width - 1; at < rows->cells.size(); at += width)
    if (auto* const value = std::get_if<std::int64_t>(&rows->cells[at])) *value %= 7;
}

}  // namespace lockstep::sim
