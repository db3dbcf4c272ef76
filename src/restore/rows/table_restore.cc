#include "restore/rows/table_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "restore/rows/full_text.h"
#include "restore/rows/restore_script.h"
#include "restore/rows/returning_rows.h"
#include "sql/util/literals.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

class TablePlanner {
 public:
  TablePlanner(LocalFiles& files, const TableRestore& request, const RestoreScript::Put& put)
      : files_(files), request_(request), script_(files, put) {}

  Result<TablePlan> run() {
    TRY(files_.attach(request_.earlier, "earlier"));
    TRY(files_.attach(request_.current, "present"));
    TRY_ASSIGN(shapes_.earlier, read_schema_shape(files_, "earlier"));
    TRY_ASSIGN(shapes_.current, read_schema_shape(files_, "present"));
    for (const std::string& name : request_.names) TRY(choose(name));
    TRY(create_missing({"table", "view"}));
    TRY_ASSIGN(shapes_.result, read_schema_shape(files_, "main"));
    TRY(check_parents_exist());
    TRY(open_copy_before_mistake());
    TRY_ASSIGN(const auto touched, return_rows(files_, shapes_, request_, with_rows_, plan_.notes));
    for (const std::string& name : touched) TRY(write_rows(name));
    TRY(create_missing({"index", "trigger"}));
    TRY_ASSIGN(shapes_.result, read_schema_shape(files_, "main"));
    for (const std::string& name : touched) TRY(raise_counter(name));
    if (request_.foreign_keys) TRY(check_foreign_keys());
    rebuild_full_text_indexes();
    TRY(script_.finish());
    plan_.difference.schema = compare_schemas(shapes_.current, shapes_.result);
    return std::move(plan_);
  }

 private:
  Status choose(const std::string& name) {
    const auto refuse = [&name](const std::string& why) {
      return fail(Errc::refused,
                  fmt::format("cannot bring back {}: {}", sql::name_in_quotes(name), why));
    };
    const SchemaObject* const object = shapes_.earlier.object(name, false);
    if (object == nullptr || object->type == "index")
      return refuse(
          "there was no such table or view at that point. Check the name, or choose another point");
    chosen_.insert(object->table);
    const SchemaObject* const now = shapes_.current.object(name, false);
    const TableShape* const table = shapes_.earlier.table(name);
    const bool is_derived =
        table == nullptr || (table->module.is_index_only() && !table->module.keeps_no_text());
    if (now != nullptr && (is_derived ? now->sql != object->sql : now->type != "table"))
      return refuse(fmt::format("a different {} has that name now. Drop it first", now->type));
    if (is_derived) return {};
    if (!table->problem.empty())
      return refuse(table->problem + ". Restore the whole database instead");
    if (const std::string why = now == nullptr ? "" : misfit(*table, *shapes_.current.table(name));
        !why.empty())
      return refuse(why +
                    ". If it lacks a column, add that again and give --changed-rows=revert. "
                    "Otherwise copy the rows from a restored file, or put the whole database back");
    with_rows_.insert(object->table);
    return {};
  }

  Status create_missing(const std::set<std::string>& types) {
    for (const SchemaObject& object : shapes_.earlier.objects) {
      if (!types.contains(object.type) || !chosen_.contains(object.table)) continue;
      const std::string label = object.type + ' ' + sql::name_in_quotes(object.name);
      if (const SchemaObject* now = shapes_.current.object(object.name, object.type == "trigger")) {
        if (now->sql != object.sql)
          plan_.notes.push_back(fmt::format("the {} keeps its present definition", label));
        continue;
      }
      files_.begin_step("creating the " + label);
      TRY(files_.run(object.sql));
      script_.add(object.sql);
      if (sql::ModuleTable(object.sql).module() == "fts5") TRY(copy_fts5_settings(object.name));
    }
    return {};
  }

  Status copy_fts5_settings(const std::string& name) {
    return files_.each_row(
        fmt::format("SELECT k,v FROM earlier.{} WHERE k<>'version'",
                    sql::name_in_quotes(name + "_config")),
        [&](sqlite3_stmt* row) {
          std::string value;
          sql::append_literal(value, row, 1);
          script_.add(fmt::format("INSERT INTO main.{0}({0},rank) VALUES({1},{2})",
                                  sql::name_in_quotes(name), text_literal(sql::text_at(row, 0)),
                                  value));
          return Status();
        });
  }

  // With foreign keys enforced, SQLite rejects most writes to a table whose parent table is
  // missing.
  [[nodiscard]] Status check_parents_exist() const {
    for (const std::string& name : with_rows_) {
      for (const std::string& parent : shapes_.result.table(name)->missing_parents)
        if (request_.foreign_keys && shapes_.earlier.table(parent) != nullptr)
          return fail(Errc::refused,
                      fmt::format("{} refers to {}, which no longer exists. Choose that table too",
                                  sql::name_in_quotes(name), sql::name_in_quotes(parent)));
    }
    return {};
  }

  Status open_copy_before_mistake() {
    bool matters = false;
    for (const auto& [name, table] : shapes_.earlier.tables) {
      if (with_rows_.contains(name)) {
        matters = matters || (shapes_.current.table(name) == nullptr && has_counter(name));
        continue;
      }
      for (const ForeignKey& key : table.foreign_keys)
        matters = matters || (key.acts() && with_rows_.contains(key.parent));
    }
    if (!matters || !request_.before_mistake) return {};
    TRY_ASSIGN(const std::string path, request_.before_mistake(with_rows_));
    if (path.empty()) return {};
    TRY(files_.attach(path, "before_mistake"));
    TRY_ASSIGN(shapes_.before_mistake, read_schema_shape(files_, "before_mistake"));
    return {};
  }

  [[nodiscard]] bool has_counter(const std::string& name) const {
    return sql::has_word(shapes_.result.object(name, false)->sql, "autoincrement");
  }

  // The table's triggers are dropped meanwhile, because they ran when the rows were first written.
  Status write_rows(const std::string& name) {
    const TableShape* const current = shapes_.current.table(name);
    const TableShape& result = *shapes_.result.table(name);
    TRY_ASSIGN(TableDifference rows, compare_rows(files_, current, &result));
    if (rows.added + rows.removed + rows.changed == 0) return {};
    if (request_.changed_rows == ChangedRows::revert && with_rows_.contains(name))
      plan_.overwritten_rows += rows.changed;
    plan_.difference.tables.push_back(std::move(rows));
    changed_.insert(name);
    if (current != nullptr) require_same_schema(name);
    const auto triggers = triggers_of(shapes_.current, result);
    script_.drop_triggers(triggers);
    TRY(script_.add_rows(current, result));
    script_.create_triggers(triggers);
    if (!triggers.empty())
      plan_.notes.push_back(
          fmt::format("the triggers of {} do not fire; choose the tables that "
                      "they write too, if those should go back",
                      sql::name_in_quotes(result.name)));
    return {};
  }

  void require_same_schema(const std::string& name) {
    std::vector<std::string> definitions;
    for (const SchemaObject& object : shapes_.current.objects)
      if (object.table == name && object.type != "index")
        definitions.push_back(text_literal(object.sql));
    script_.require(
        fmt::format("SELECT count(*)={0} AND sum(sql IN ({1}))={0} FROM main.sqlite_schema "
                    "WHERE type<>'index' AND tbl_name={2} COLLATE NOCASE",
                    definitions.size(), column_list("", definitions), text_literal(name)));
  }

  Status raise_counter(const std::string& name) {
    if (!has_counter(name)) return {};
    const std::string table = text_literal(shapes_.result.table(name)->name);
    const auto counter = [&](const SchemaShape& shape,
                             const char* schema) -> Result<std::uint64_t> {
      if (!shape.has_counters) return 0;
      return files_.count(
          fmt::format("SELECT max(0,max(seq)) FROM {}.sqlite_sequence WHERE name={} COLLATE NOCASE",
                      schema, table));
    };
    TRY_ASSIGN(const std::uint64_t at_point, counter(shapes_.earlier, "earlier"));
    TRY_ASSIGN(const std::uint64_t at_mistake, counter(shapes_.before_mistake, "before_mistake"));
    TRY_ASSIGN(const std::uint64_t current, counter(shapes_.current, "present"));
    std::uint64_t earlier = std::max(at_point, at_mistake);
    for (const auto& [each, highest] : request_.counters)
      if (sql::to_lower(each) == name && std::cmp_greater(highest, earlier))
        earlier = static_cast<std::uint64_t>(highest);
    if (earlier <= current) return {};
    plan_.raises_counters = true;
    script_.add(
        fmt::format("INSERT INTO main.sqlite_sequence SELECT {0},0 WHERE {0} NOT IN "
                    "(SELECT name FROM main.sqlite_sequence)",
                    table));
    script_.add(fmt::format("UPDATE main.sqlite_sequence SET seq=max(seq,{}) WHERE name={}",
                            earlier, table));
    return {};
  }

  // Violations that one of the two copies already has are tolerated.
  Status check_foreign_keys() {
    for (const auto& [name, table] : shapes_.result.tables) {
      const auto is_affected = [&](const ForeignKey& key) {
        return changed_.contains(name) || changed_.contains(key.parent);
      };
      if (std::ranges::none_of(table.foreign_keys, is_affected)) continue;
      files_.begin_step("checking the foreign keys of " + sql::name_in_quotes(table.name));
      const auto violations = [&](const char* schema) {
        return fmt::format("SELECT count(*) FROM pragma_foreign_key_check({},'{}')",
                           text_literal(table.name), schema);
      };
      // SQLite refuses to check a table that does not exist, or whose parent key is not unique.
      const auto found = files_.count(violations("main"));
      if (!found && found.error().code == Errc::refused) continue;
      TRY(found);
      if (*found > 0 && *found > files_.count(violations("earlier")).value_or(0) +
                                     files_.count(violations("present")).value_or(0))
        return fail(Errc::refused,
                    fmt::format("{} of {} would violate a foreign key. Choose that table and its "
                                "parent tables too, or restore the whole database",
                                rows_text(*found), sql::name_in_quotes(table.name)));
      script_.require(fmt::format("({})<={}", violations("main"), *found));
    }
    return {};
  }

  // The triggers that maintain an external-content index have not fired.
  void rebuild_full_text_indexes() {
    for (const auto& [name, table] : shapes_.result.tables) {
      const SchemaObject* const content = external_content(shapes_.result, table);
      if (content == nullptr) continue;
      const bool is_stale = std::ranges::any_of(changed_, [&](const std::string& each) {
        return reads_table(shapes_.result, *content, *shapes_.result.table(each));
      });
      if (!is_stale && shapes_.current.table(name) != nullptr) continue;
      script_.rebuild_index(table);
      plan_.notes.push_back(
          fmt::format("the full-text index {} is rebuilt", sql::name_in_quotes(table.name)));
    }
  }

  LocalFiles& files_;
  const TableRestore& request_;
  RestoreScript script_;
  RestoreShapes shapes_;
  // Names in lower case.
  std::set<std::string> chosen_;
  std::set<std::string> with_rows_;  // The chosen tables that store rows.
  std::set<std::string> changed_;    // The tables whose rows the script changes.
  TablePlan plan_;
};

}  // namespace

Result<TablePlan> plan_table_restore(const TableRestore& request,
                                     const std::function<Status(std::string_view)>& put) {
  TRY_ASSIGN(const auto files, LocalFiles::open(request.result, request.progress));
  return TablePlanner(*files, request, put).run();
}

}  // namespace lockstep::restore
