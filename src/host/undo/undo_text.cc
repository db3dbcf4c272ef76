#include "host/undo/undo_text.h"

#include <fmt/format.h>

#include <array>

#include "sql/util/schema_text.h"

namespace lockstep::host {

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::vector<std::string> difference_lines(const sql::Difference& difference) {
  constexpr std::array kVerbs = {"created", "dropped", "redefined"};
  std::vector<std::string> lines;
  lines.reserve(difference.schema.size() + difference.tables.size());
  for (const sql::SchemaDifference& object : difference.schema)
    lines.push_back(fmt::format("  {} {}: {}", object.type, sql::name_in_quotes(object.name),
                                kVerbs.at(static_cast<std::size_t>(object.kind))));
  for (const sql::TableDifference& table : difference.tables)
    lines.push_back(fmt::format("  rows of {}: {}", sql::name_in_quotes(table.name),
                                table.problem.empty()
                                    ? fmt::format("{} added, {} removed, {} changed", table.added,
                                                  table.removed, table.changed)
                                    : "not compared, because " + table.problem));
  return lines;
}

std::vector<std::string> change_lines(const std::vector<sql::CommitChange>& changes) {
  std::vector<std::string> lines;
  lines.reserve(changes.size());
  for (const sql::CommitChange& change : changes)
    lines.push_back(fmt::format("  {}{}{}: {} {}{}", sql::name_in_quotes(change.table),
                                change.column.empty() ? "" : ".", change.column,
                                sql::rows_text(change.rows), to_string(change.kind),
                                change.is_selected ? "" : " (not selected)"));
  return lines;
}

std::string skipped_line(const sql::SkippedRow& row) {
  return fmt::format("  {} {} stays {}, because {}", sql::name_in_quotes(row.table), row.key,
                     to_string(row.kind), row.reason);
}

}  // namespace lockstep::host
