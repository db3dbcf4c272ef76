#include "restore/rows/commit_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "restore/rows/full_text.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

constexpr char kUseAnotherUndo[] =
    "Give --to-index with the index before the commit instead, with or without --table";

// The SQL of a table and of its triggers. It is empty if there is no such table.
std::set<std::string> definition_of(const SchemaShape& schema, const std::string& name) {
  const TableShape* const table = schema.table(name);
  if (table == nullptr) return {};
  std::set<std::string> definition = {schema.object(name, false)->sql};
  for (const SchemaObject* trigger : triggers_of(schema, *table)) definition.insert(trigger->sql);
  return definition;
}

bool names_column(const std::string& argument, const CommitChange& change) {
  const std::string name = sql::to_lower(argument);
  const std::string prefix = sql::to_lower(change.table) + '.';
  return sql::name_in_quotes(name) == change.column ||
         (name.starts_with(prefix) &&
          sql::name_in_quotes(name.substr(prefix.size())) == change.column);
}

class ChangeSelector {
 public:
  ChangeSelector(LocalFiles& files, const CommitShapes& shapes, const CommitReversal& request,
                 ReversalPlan& plan)
      : files_(files), shapes_(shapes), request_(request), plan_(plan) {}

  Result<std::vector<CommitTable>> run() {
    for (const auto& [name, table] : shapes_.before.tables) TRY(compare(table));
    for (const auto& [name, table] : shapes_.after.tables)
      if (shapes_.before.table(name) == nullptr) TRY(compare(table));
    for (CommitChange& change : plan_.changes) change.is_selected = is_selected(change);
    TRY(check_selection());
    for (const auto& [name, table] : shapes_.after.tables)
      for (const auto& [other, mirror] : shapes_.after.tables)
        if (is_mirror_of(shapes_.after, mirror, table)) TRY(select_together(table, mirror));
    std::vector<CommitTable> tables;
    for (const auto& [name, table] : shapes_.after.tables) {
      if (count_changes(table, true) == 0) continue;
      TRY(check_unchanged(table));
      tables.push_back(selected_in(table));
    }
    for (const SchemaDifference& object : compare_schemas(shapes_.before, shapes_.after))
      plan_.notes.push_back(fmt::format("the commit also changed the {} {}, which is left as it is",
                                        object.type, sql::name_in_quotes(object.name)));
    return tables;
  }

 private:
  [[nodiscard]] bool passes_tables(const std::string& table) const {
    const std::vector<std::string>& chosen = request_.selection.tables;
    return chosen.empty() || std::ranges::any_of(chosen, [&](const std::string& each) {
             return sql::to_lower(each) == sql::to_lower(table);
           });
  }

  [[nodiscard]] bool is_selected(const CommitChange& change) const {
    const ChangeSelection& selection = request_.selection;
    const auto is_named = [&](const std::string& each) { return names_column(each, change); };
    return passes_tables(change.table) &&
           (selection.kinds.empty() || selection.kinds.contains(change.kind)) &&
           (selection.columns.empty() || std::ranges::any_of(selection.columns, is_named));
  }

  [[nodiscard]] std::ptrdiff_t count_changes(const TableShape& table, bool selected) const {
    return std::ranges::count_if(plan_.changes, [&](const CommitChange& change) {
      return change.table == table.name && change.is_selected == selected;
    });
  }

  Status compare(const TableShape& table) {
    const std::string label = sql::name_in_quotes(table.name);
    if (definition_of(shapes_.before, table.name) != definition_of(shapes_.after, table.name)) {
      if (!passes_tables(table.name)) return {};
      return fail(Errc::refused,
                  fmt::format("the commit changed the schema of {}, and only changes of rows can "
                              "be reversed. {}",
                              label, kUseAnotherUndo));
    }
    files_.begin_step("comparing " + label);
    if (table.problem.empty()) return count_rows(table, *shapes_.after.table(table.name));
    if (table.is_derived()) return {};
    TRY_ASSIGN(const bool differs, has_different_storage(table));
    if (!differs) return {};
    irreversible_.insert(table.name);
    if (!passes_tables(table.name) || !request_.selection.columns.empty()) return {};
    return fail(Errc::refused,
                fmt::format("the commit changed {}, which cannot be reversed because {}. Select "
                            "other tables with --table, or put the whole database back",
                            label, table.problem));
  }

  Status count_rows(const TableShape& before, const TableShape& after) {
    const auto add = [&](ChangeKind kind, std::uint64_t rows, const std::string& column = {}) {
      if (rows > 0)
        plan_.changes.push_back(
            {.table = after.name, .kind = kind, .column = column, .rows = rows});
    };
    TRY_ASSIGN(const std::uint64_t rows_before,
               files_.count("SELECT count(*) FROM " + before.path));
    TRY_ASSIGN(const std::uint64_t rows_after, files_.count("SELECT count(*) FROM " + after.path));
    ColumnNames sums;
    for (const std::string& column : after.columns)
      sums.push_back(fmt::format("sum(NOT {})", identical("b." + column, "a." + column)));
    return files_.each_row(
        fmt::format("SELECT count(*),{} FROM {} a CROSS JOIN {} b WHERE {}", column_list("", sums),
                    after.path, before.path, same_row(before, after, "b", "a")),
        [&](sqlite3_stmt* row) {
          int position = 0;
          const auto next = [&] {
            return static_cast<std::uint64_t>(sqlite3_column_int64(row, position++));
          };
          const std::uint64_t in_both = next();
          kept_keys_[after.name] = in_both;
          add(ChangeKind::inserted, rows_after - in_both);
          add(ChangeKind::deleted, rows_before - in_both);
          for (const std::string& column : after.columns) add(ChangeKind::updated, next(), column);
          return Status();
        });
  }

  // For a table whose rows cannot be matched. A module names its own tables after the virtual one.
  Result<bool> has_different_storage(const TableShape& table) {
    std::vector<std::string> storage;
    if (!table.module.is_virtual()) storage.push_back(table.name);
    TRY(files_.each_row(
        fmt::format("SELECT name FROM pragma_table_list WHERE schema='after_commit' AND "
                    "instr(name,{})=1 AND type IN ('shadow','{}')",
                    text_literal(table.name + '_'),
                    table.module.is_virtual() && table.module.shadows().empty() ? "table" : ""),
        [&storage](sqlite3_stmt* row) {
          storage.push_back(sql::text_at(row, 0));
          return Status();
        }));
    for (const std::string& name : storage) {
      TRY_ASSIGN(const std::uint64_t differs,
                 files_.count(fmt::format("SELECT EXISTS({0} before_commit.{1} EXCEPT {0} "
                                          "after_commit.{1}) OR EXISTS({0} after_commit.{1} EXCEPT "
                                          "{0} before_commit.{1})",
                                          "SELECT * FROM", sql::name_in_quotes(name))));
      if (differs > 0) return true;
    }
    return false;
  }

  // A misspelt name must not pass for a smaller selection.
  [[nodiscard]] Status check_selection() const {
    if (plan_.changes.empty() && irreversible_.empty())
      return fail(
          Errc::refused,
          "no row changed at that index. Give the INDEX that --events lists, not its BEFORE");
    const auto selects = [this](const auto& matches) {
      return std::ranges::any_of(plan_.changes, [&](const CommitChange& change) {
        return change.is_selected && matches(change);
      });
    };
    std::vector<std::string> all;
    for (const CommitChange& change : plan_.changes)
      all.push_back(fmt::format("{}{}{} ({})", sql::name_in_quotes(change.table),
                                change.column.empty() ? "" : ".", change.column,
                                to_string(change.kind)));
    const auto refuse = [&all](const std::string& option) {
      return fail(Errc::refused,
                  fmt::format("{} selects none of the commit's changes, which are: {}", option,
                              fmt::join(all, ", ")));
    };
    for (const std::string& table : request_.selection.tables)
      if (!selects([&](const CommitChange& each) {
            return sql::to_lower(each.table) == sql::to_lower(table);
          }))
        return refuse("--table " + table);
    for (const std::string& column : request_.selection.columns)
      if (!selects([&](const CommitChange& each) { return names_column(column, each); }))
        return refuse("--column " + column);
    if (!selects([](const CommitChange&) { return true; })) return refuse("--only");
    return {};
  }

  Status select_together(const TableShape& table, const TableShape& mirror) {
    const std::string names =
        fmt::format("the triggers of {} write {}", sql::name_in_quotes(table.name),
                    sql::name_in_quotes(mirror.name));
    const bool is_chosen = count_changes(table, true) > 0;
    if (is_chosen && irreversible_.contains(mirror.name))
      return fail(Errc::refused, fmt::format("{}, which cannot be reversed because {}. Put the "
                                             "whole database back instead",
                                             names, mirror.problem));
    const bool is_mirror_chosen = count_changes(mirror, true) > 0;
    if (!is_mirror_chosen && (!is_chosen || count_changes(mirror, false) == 0)) return {};
    if (count_changes(table, false) > 0)
      return fail(Errc::refused,
                  fmt::format("{}, so both can only be reversed whole. Select all changes of {}",
                              names, sql::name_in_quotes(table.name)));
    for (CommitChange& change : plan_.changes)
      if (is_chosen && change.table == mirror.name) change.is_selected = true;
    return {};
  }

  [[nodiscard]] Status check_unchanged(const TableShape& table) const {
    const std::string label = sql::name_in_quotes(table.name);
    if (request_.redefined.contains(sql::to_lower(table.name)) ||
        definition_of(shapes_.after, table.name) != definition_of(shapes_.present, table.name))
      return fail(Errc::refused, fmt::format("the schema of {} has changed since the commit. {}",
                                             label, kUseAnotherUndo));
    for (const ForeignKey& key : table.foreign_keys)
      if (shapes_.present.table(key.parent) == nullptr)
        return fail(Errc::refused,
                    fmt::format("{} refers to {}, which no longer exists. Bring that table back "
                                "first, with --to-index and --table",
                                label, sql::name_in_quotes(key.parent)));
    return {};
  }

  [[nodiscard]] CommitTable selected_in(const TableShape& after) const {
    CommitTable table{.before = shapes_.before.table(after.name),
                      .after = &after,
                      .present = shapes_.present.table(after.name)};
    for (const CommitChange& change : plan_.changes) {
      if (change.table != after.name || !change.is_selected) continue;
      if (change.kind == ChangeKind::inserted) table.has_inserts = true;
      if (change.kind == ChangeKind::deleted) table.has_deletes = true;
      if (change.kind != ChangeKind::updated) continue;
      table.updated.push_back(change.column);
      if (2 * change.rows > kept_keys_.at(after.name)) table.updates_most_rows = true;
    }
    return table;
  }

  LocalFiles& files_;
  const CommitShapes& shapes_;
  const CommitReversal& request_;
  ReversalPlan& plan_;
  std::map<std::string, std::uint64_t> kept_keys_;  // By table: those before and after the commit.
  std::set<std::string> irreversible_;  // The changed tables whose rows cannot be matched.
};

}  // namespace

Result<std::vector<CommitTable>> select_changes(LocalFiles& files, const CommitShapes& shapes,
                                                const CommitReversal& request, ReversalPlan& plan) {
  return ChangeSelector(files, shapes, request, plan).run();
}

}  // namespace lockstep::restore
