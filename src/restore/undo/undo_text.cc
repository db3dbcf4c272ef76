#include "restore/undo/undo_text.h"

#include <fmt/format.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <iterator>

#include "sql/util/schema_text.h"

namespace lockstep::restore {
namespace {

std::string subject_of(const CommitChange& change) {
  const std::string table = sql::name_in_quotes(change.table);
  return change.column.empty() ? fmt::format("the {} rows of {}", to_string(change.kind), table)
                               : table + '.' + change.column;
}

std::string selection_flags(const ChangeSelection& selection) {
  std::string flags;
  for (const std::string& table : selection.tables) flags += " --table " + shell_word(table);
  for (const std::string& column : selection.columns) flags += " --column " + shell_word(column);
  for (const ChangeKind kind : selection.kinds) flags += fmt::format(" --only {}", to_string(kind));
  return flags.erase(0, 1);
}

}  // namespace

std::string shell_word(std::string_view text) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%";
  if (!text.empty() && text.find_first_not_of(kPlain) == std::string_view::npos)
    return std::string(text);
  std::string quoted = "'";
  for (const char c : text) c == '\'' ? quoted += "'\\''" : quoted += c;
  return quoted + '\'';
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::vector<std::string> difference_lines(const Difference& difference) {
  constexpr std::array kVerbs = {"created", "dropped", "redefined"};
  std::vector<std::string> lines;
  lines.reserve(difference.schema.size() + difference.tables.size());
  for (const SchemaDifference& object : difference.schema)
    lines.push_back(fmt::format("  {} {}: {}", object.type, sql::name_in_quotes(object.name),
                                kVerbs.at(static_cast<std::size_t>(object.kind))));
  for (const TableDifference& table : difference.tables)
    lines.push_back(fmt::format("  rows of {}: {}", sql::name_in_quotes(table.name),
                                table.problem.empty()
                                    ? fmt::format("{} added, {} removed, {} changed", table.added,
                                                  table.removed, table.changed)
                                    : "not compared, because " + table.problem));
  return lines;
}

std::vector<std::string> change_lines(const std::vector<CommitChange>& changes) {
  std::vector<std::string> lines;
  lines.reserve(changes.size());
  for (const CommitChange& change : changes)
    lines.push_back(fmt::format("  {}{}{}: {} {}{}", sql::name_in_quotes(change.table),
                                change.column.empty() ? "" : ".", change.column,
                                rows_text(change.rows), to_string(change.kind),
                                change.is_selected ? "" : " (not selected)"));
  return lines;
}

std::vector<std::string> conflict_lines(const ReversalPlan& plan) {
  std::vector<std::string> lines;
  for (const CommitChange& change : plan.changes)
    if (change.conflicts > 0)
      lines.push_back(fmt::format("Later writes have changed {} in {}.", subject_of(change),
                                  rows_text(change.conflicts)));
  for (const auto& [source, target] : plan.split_triggers)
    lines.push_back(
        fmt::format("Warning: the triggers of {0} use {1}, but an undo fires no trigger, and this "
                    "one reverts only a part of the two tables. That leaves wrong what they "
                    "maintain in {1}, such as totals.",
                    sql::name_in_quotes(source), sql::name_in_quotes(target)));
  return lines;
}

std::string refusal_advice(const ReversalPlan& plan) {
  std::string text = rows_text(plan.skipped) + " cannot be reverted. ";
  if (plan.alternative) {
    std::vector<std::string> left;
    for (const CommitChange& change : plan.alternative->changes)
      if (!change.is_selected) left.push_back(subject_of(change));
    text += fmt::format("The selection {} skips no row, and does not revert {}. ",
                        selection_flags(plan.alternative->selection), fmt::join(left, " or "));
  } else if (!plan.split_triggers.empty()) {
    text +=
        "The safe way is to reverse the mistake with ordinary SQL, which fires the triggers. The "
        "restored file has the earlier rows. ";
  }
  if (!plan.alternative && !plan.refilled_tables.empty()) {
    ChangeSelection kinds;
    for (const CommitChange& change : plan.changes)
      if (change.is_selected) kinds.kinds.insert(change.kind);
    std::vector<std::string> tables;
    std::ranges::transform(plan.refilled_tables, std::back_inserter(tables),
                           [](const std::string& table) { return sql::name_in_quotes(table); });
    text += fmt::format(
        "If the commit emptied and refilled {}, first correct or delete the later rows that refer "
        "to the new ones. If it ran an UPDATE, confirm that with {}. ",
        fmt::join(tables, " or "), selection_flags(kinds));
  }
  return text +
         "--changed-rows=keep reverts the other rows, and leaves the whole mistake in those that "
         "are listed";
}

}  // namespace lockstep::restore
