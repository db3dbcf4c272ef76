#include "host/undo/undo_text.h"

#include <fmt/format.h>

#include <array>
#include <map>
#include <tuple>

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

SkippedSummary summarize_skipped(const std::vector<sql::SkippedRow>& rows) {
  constexpr std::size_t kExamples = 5;
  using Cause = std::tuple<std::string_view, sql::ChangeKind, std::string_view>;
  std::map<Cause, std::vector<const sql::SkippedRow*>> groups;
  for (const sql::SkippedRow& row : rows)
    groups[Cause(row.table, row.kind, row.reason)].push_back(&row);
  SkippedSummary summary;
  for (const auto& [cause, group] : groups) {
    if (group.size() <= kExamples) {
      for (const sql::SkippedRow* const row : group) summary.lines.push_back(skipped_line(*row));
      continue;
    }
    const sql::SkippedRow& first = *group.front();
    summary.lines.push_back(fmt::format(
        "  {}: {}, each of which stays {}, because {}", sql::name_in_quotes(first.table),
        sql::rows_text(group.size()), to_string(first.kind), first.reason));
    summary.lines.push_back("    for example " + first.key);
    for (std::size_t i = 1; i < kExamples; ++i) summary.lines.back() += "; " + group[i]->key;
    summary.names_every_row = false;
  }
  return summary;
}

}  // namespace lockstep::host
