#include "restore/rows/reversal_advice.h"

#include <algorithm>
#include <set>

#include "restore/rows/full_text.h"

namespace lockstep::restore {
namespace {

std::string unquoted_column(const std::string& quoted) {
  std::string name;
  for (std::size_t at = 1; at + 1 < quoted.size(); at += quoted[at] == '"' ? 2 : 1)
    name += quoted[at];
  return name;
}

}  // namespace

std::vector<std::pair<std::string, std::string>> find_split_triggers(const SchemaShape& schema,
                                                                     const ReversalPlan& plan) {
  std::set<std::string> changed;
  std::set<std::string> selected;
  std::set<std::string> incomplete = plan.incomplete_tables;
  for (const CommitChange& change : plan.changes) {
    const TableShape* const table = schema.table(change.table);
    // The reversal keeps virtual tables consistent by itself.
    if (table == nullptr || table->module.is_virtual()) continue;
    changed.insert(change.table);
    (change.is_selected ? selected : incomplete).insert(change.table);
  }
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const std::string& source : changed) {
    for (const std::string& target : changed) {
      const auto has_either = [&](const std::set<std::string>& tables) {
        return tables.contains(source) || tables.contains(target);
      };
      const auto names_target = [&](const SchemaObject* trigger) {
        return mentions(trigger->sql, target);
      };
      if (source != target && has_either(selected) && has_either(incomplete) &&
          std::ranges::any_of(triggers_of(schema, *schema.table(source)), names_target))
        pairs.emplace_back(source, target);
    }
  }
  return pairs;
}

std::optional<ChangeSelection> without_conflicts(ChangeSelection selection,
                                                 const ReversalPlan& plan) {
  std::set<std::string> in_conflict;
  for (const CommitChange& change : plan.changes)
    if (change.conflicts > 0) in_conflict.insert(change.table);
  const auto is_maintained = [&](const auto& pair) { return in_conflict.contains(pair.second); };
  if (in_conflict.empty() || !plan.refilled_tables.empty() ||
      std::ranges::any_of(plan.split_triggers, is_maintained))
    return std::nullopt;

  std::set<std::string> tables;
  std::vector<std::string> columns;
  bool needs_columns = !selection.columns.empty();
  for (const CommitChange& change : plan.changes) {
    if (!change.is_selected || change.conflicts > 0) continue;
    if (!change.column.empty())
      columns.push_back(change.table + '.' + unquoted_column(change.column));
    if (in_conflict.contains(change.table))
      needs_columns = true;
    else
      tables.insert(change.table);
  }
  // Leaving out a whole table would undo only the work of its triggers, such as an audit trail.
  if (needs_columns ? columns.empty() : tables.empty() || !plan.split_triggers.empty())
    return std::nullopt;
  selection.tables.clear();
  if (needs_columns)
    selection.columns = std::move(columns);
  else
    selection.tables.assign(tables.begin(), tables.end());
  return selection;
}

}  // namespace lockstep::restore
