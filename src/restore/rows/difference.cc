#include "restore/rows/difference.h"

#include <fmt/format.h>

#include <utility>

#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"

namespace lockstep::restore {
namespace {

// A table that cannot be compared must not prevent a restore, so it is only reported.
Status add_table_difference(LocalFiles& files, const TableShape* from, const TableShape* to,
                            Difference& difference) {
  const TableShape& either = to != nullptr ? *to : *from;
  if (either.is_derived()) return {};
  auto rows = compare_rows(files, from, to);
  if (!rows && rows.error().code == Errc::io) return std::unexpected(std::move(rows).error());
  if (!rows)
    difference.tables.push_back({.name = either.name, .problem = std::move(rows).error().text});
  else if (rows->added + rows->removed + rows->changed > 0)
    difference.tables.push_back(std::move(*rows));
  return {};
}

}  // namespace

std::string rows_text(std::uint64_t count) {
  return fmt::format("{} row{}", count, count == 1 ? "" : "s");
}

std::vector<SchemaDifference> compare_schemas(const SchemaShape& from, const SchemaShape& to) {
  using Kind = SchemaDifference::Kind;
  std::vector<SchemaDifference> found;
  for (const SchemaObject& object : from.objects)
    if (to.object(object.name, object.type == "trigger") == nullptr)
      found.push_back({.kind = Kind::dropped, .type = object.type, .name = object.name});
  for (const SchemaObject& object : to.objects) {
    const SchemaObject* const before = from.object(object.name, object.type == "trigger");
    if (before != nullptr && before->sql == object.sql) continue;
    found.push_back({.kind = before == nullptr ? Kind::created : Kind::redefined,
                     .type = object.type,
                     .name = object.name});
  }
  return found;
}

Result<TableDifference> compare_rows(LocalFiles& files, const TableShape* from,
                                     const TableShape* to) {
  TableDifference rows{.name = (to != nullptr ? to : from)->name};
  files.begin_step("comparing " + sql::name_in_quotes(rows.name));
  for (const auto& [table, count] : {std::pair(from, &rows.removed), std::pair(to, &rows.added)}) {
    if (table == nullptr) continue;
    if (!table->problem.empty()) return fail(Errc::refused, table->problem);
    TRY_ASSIGN(*count, files.count("SELECT count(*) FROM " + table->path));
  }
  const std::string match = from != nullptr && to != nullptr ? same_row(*from, *to, "a", "b") : "";
  if (match.empty()) return rows;
  TRY(files.each_row(fmt::format("SELECT {} FROM {} b CROSS JOIN {} a WHERE {}",
                                 same_values(shared_columns(from->columns, to->columns), "a", "b"),
                                 to->path, from->path, match),
                     [&rows](sqlite3_stmt* row) {
                       --rows.added;
                       --rows.removed;
                       if (sqlite3_column_int(row, 0) == 0) ++rows.changed;
                       return Status();
                     }));
  return rows;
}

Result<Difference> compare_files(const std::string& from, const std::string& to,
                                 const LocalFiles::Progress& progress) {
  // Both are attached, because LocalFiles changes the journal mode of its main file.
  TRY_ASSIGN(const auto files, LocalFiles::open(":memory:", progress));
  TRY(files->attach(from, "source"));
  TRY(files->attach(to, "target"));
  TRY_ASSIGN(const SchemaShape source, read_schema_shape(*files, "source"));
  TRY_ASSIGN(const SchemaShape target, read_schema_shape(*files, "target"));
  Difference difference{.schema = compare_schemas(source, target), .tables = {}};
  for (const auto& [name, table] : source.tables)
    TRY(add_table_difference(*files, &table, target.table(name), difference));
  for (const auto& [name, table] : target.tables)
    if (source.table(name) == nullptr)
      TRY(add_table_difference(*files, nullptr, &table, difference));
  return difference;
}

}  // namespace lockstep::restore
