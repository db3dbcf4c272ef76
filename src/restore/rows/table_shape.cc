#include "restore/rows/table_shape.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

std::string column_at(sqlite3_stmt* row, int position) {
  return sql::name_in_quotes(sql::to_lower(sql::text_at(row, position)));
}

std::string same_key(const TableShape& table, const std::string& a, const std::string& b) {
  std::vector<std::string> terms;
  terms.reserve(table.key.size());
  for (std::size_t i = 0; i < table.key.size(); ++i) {
    // R*Tree looks up its key only for a plain comparison with =.
    const bool is_integer = table.key_collations.empty();
    terms.push_back(is_integer ? fmt::format("{0}.{2}={1}.{2}", a, b, table.key[i])
                               : fmt::format("{0}.{2} IS {1}.{2} COLLATE {3}", a, b, table.key[i],
                                             table.key_collations[i]));
  }
  return conjunction(terms);
}

std::string module_problem(const sql::ModuleTable& module) {
  if (module.keeps_no_text()) return "it is a contentless full-text index";
  if (module.is_index_only()) return "it is an index of another table";
  if (!module.has_rows() || module.has_language())
    return "virtual tables of this kind (" + module.module() + ") are not supported";
  return "";
}

class ShapeReader {
 public:
  ShapeReader(LocalFiles& files, const std::string& schema, TableShape& table)
      : files_(files),
        arguments_(text_literal(table.name) + ',' + text_literal(schema)),
        schema_(schema),
        table_(table) {}

  Status read() {
    TRY(read_columns());
    TRY(read_key_index());
    const sql::ModuleTable& module = table_.module;
    if (module.is_virtual() && !module.has_row_ids()) table_.key = {table_.columns.at(0)};
    const bool key_is_rowid = !table_.key.empty() && table_.key_collations.empty();
    if (!key_is_rowid && !is_without_rowid_) {
      for (const char* name : {"oid", "_rowid_", "rowid"})
        if (!table_.defaults.contains(sql::name_in_quotes(name))) table_.rowid = name;
      if (table_.rowid.empty()) return fail(Errc::refused, "its columns hide its rowid");
    }
    return read_foreign_keys();
  }

 private:
  Status read_columns() {
    return files_.each_row(
        fmt::format("SELECT name,hidden,pk,coalesce(dflt_value,'NULL') FROM pragma_table_xinfo({})",
                    arguments_),
        [this](sqlite3_stmt* row) {
          table_.defaults[column_at(row, 0)] = sql::text_at(row, 3);
          if (sqlite3_column_int(row, 1) == 0) table_.columns.push_back(column_at(row, 0));
          if (sqlite3_column_int(row, 2) > 0) table_.key = {column_at(row, 0)};
          return Status();
        });
  }

  // Every primary key but the rowid has an index. That of a table with rowids ends with the rowid.
  Status read_key_index() {
    return files_.each_row(
        fmt::format("SELECT c.name,c.coll,c.key,c.cid FROM pragma_index_list({}) i, "
                    "pragma_index_xinfo(i.name,{}) c WHERE i.origin='pk' ORDER BY c.seqno",
                    arguments_, text_literal(schema_)),
        [this](sqlite3_stmt* row) {
          is_without_rowid_ = sqlite3_column_int(row, 3) >= 0;
          if (sqlite3_column_int(row, 2) == 0) return Status();
          if (table_.key_collations.empty()) table_.key.clear();
          table_.key.push_back(column_at(row, 0));
          table_.key_collations.push_back(column_at(row, 1));
          return Status();
        });
  }

  Status read_foreign_keys() {
    return files_.each_row(
        fmt::format(R"(SELECT seq,"table","from","to",on_delete FROM pragma_foreign_key_list({}) )"
                    "ORDER BY id,seq",
                    arguments_),
        [this](sqlite3_stmt* row) {
          if (sqlite3_column_int(row, 0) == 0)
            table_.foreign_keys.push_back({.parent = sql::to_lower(sql::text_at(row, 1)),
                                           .from = {},
                                           .to = {},
                                           .on_delete = sql::text_at(row, 4)});
          ForeignKey& key = table_.foreign_keys.back();
          key.from.push_back(column_at(row, 2));
          if (sqlite3_column_type(row, 3) != SQLITE_NULL) key.to.push_back(column_at(row, 3));
          return Status();
        });
  }

  LocalFiles& files_;
  const std::string arguments_;  // Of a table-valued PRAGMA.
  const std::string& schema_;
  TableShape& table_;
  bool is_without_rowid_ = false;
};

// Fills in implicit parent keys, and drops the foreign keys that SQLite cannot have acted on.
void resolve_foreign_keys(SchemaShape& shape) {
  for (auto& [name, table] : shape.tables) {
    for (ForeignKey& key : table.foreign_keys) {
      const TableShape* const parent = shape.table(key.parent);
      if (parent == nullptr) table.missing_parents.insert(key.parent);
      if (parent != nullptr && key.to.empty()) key.to = parent->key;
    }
    std::erase_if(table.foreign_keys, [&shape](const ForeignKey& key) {
      const TableShape* const parent = shape.table(key.parent);
      return parent == nullptr || key.to.size() != key.from.size() ||
             !std::ranges::all_of(key.to, [&](auto& to) { return parent->defaults.contains(to); });
    });
  }
}

}  // namespace

ColumnNames TableShape::stored() const {
  ColumnNames all = columns;
  if (!rowid.empty()) all.push_back(rowid);
  return all;
}

bool TableShape::is_derived() const {
  return !module.has_rows() && !module.keeps_no_text() && !module.is_of_extension() &&
         !module.is_unknown();
}

const SchemaObject* SchemaShape::object(std::string_view name, bool is_trigger) const {
  const std::string wanted = sql::to_lower(name);
  const auto found = std::ranges::find_if(objects, [&](const SchemaObject& each) {
    return (each.type == "trigger") == is_trigger && each.name.size() == wanted.size() &&
           sql::to_lower(each.name) == wanted;
  });
  return found == objects.end() ? nullptr : &*found;
}

const TableShape* SchemaShape::table(std::string_view name) const {
  const auto found = tables.find(sql::to_lower(name));
  return found == tables.end() ? nullptr : &found->second;
}

Result<SchemaShape> read_schema_shape(LocalFiles& files, const std::string& schema) {
  files.begin_step("reading the schema");
  SchemaShape shape;
  TRY(files.each_row(
      fmt::format("SELECT type,name,tbl_name,sql FROM {}.sqlite_schema WHERE sql NOT NULL AND NOT "
                  "(type='table' AND name IN (SELECT name FROM pragma_table_list WHERE schema={} "
                  "AND type='shadow')) ORDER BY rowid",
                  schema, text_literal(schema)),
      [&shape](sqlite3_stmt* row) {
        const std::string name = sql::text_at(row, 1);
        if (name == "sqlite_sequence") shape.has_counters = true;
        if (!name.starts_with("sqlite_"))
          shape.objects.push_back({.type = sql::text_at(row, 0),
                                   .name = name,
                                   .table = sql::to_lower(sql::text_at(row, 2)),
                                   .sql = sql::text_at(row, 3)});
        return Status();
      }));
  for (const SchemaObject& object : shape.objects) {
    if (object.type != "table") continue;
    TableShape table{.name = object.name,
                     .path = schema + '.' + sql::name_in_quotes(object.name),
                     .module = sql::ModuleTable(object.sql)};
    table.problem = module_problem(table.module);
    const Status read = table.problem.empty() ? ShapeReader(files, schema, table).read() : Status();
    if (!read && read.error().code == Errc::io) return std::unexpected(read.error());
    if (!read) table.problem = read.error().text;
    shape.tables.emplace(object.table, std::move(table));
  }
  resolve_foreign_keys(shape);
  return shape;
}

std::string column_list(const std::string& alias, const ColumnNames& columns) {
  std::string list;
  for (const std::string& column : columns)
    list +=
        fmt::format("{}{}{}{}", list.empty() ? "" : ",", alias, alias.empty() ? "" : ".", column);
  return list;
}

ColumnNames shared_columns(const ColumnNames& a, const ColumnNames& b) {
  ColumnNames shared = a;
  std::erase_if(shared, [&b](const std::string& each) { return std::ranges::count(b, each) == 0; });
  return shared;
}

// The tree is balanced, because a table may have more columns than an expression may have levels.
std::string conjunction(std::span<const std::string> terms) {
  if (terms.size() <= 1) return terms.empty() ? "1" : terms.front();
  const std::size_t half = terms.size() / 2;
  return fmt::format("({} AND {})", conjunction(terms.first(half)),
                     conjunction(terms.subspan(half)));
}

std::string same_values(const ColumnNames& columns, const std::string& a, const std::string& b) {
  std::vector<std::string> terms;
  for (const std::string& column : columns)
    terms.push_back(fmt::format("lockstep_same({0}.{2},{1}.{2})", a, b, column));
  return conjunction(terms);
}

std::string same_address(const TableShape& table, const std::string& a, const std::string& b) {
  if (table.rowid.empty()) return same_key(table, a, b);
  return fmt::format("{0}.{2}={1}.{2}", a, b, table.rowid);
}

std::string same_row(const TableShape& of_a, const TableShape& of_b, const std::string& a,
                     const std::string& b) {
  if (of_a.key != of_b.key || of_a.key_collations != of_b.key_collations) return "";
  if (of_a.rowid.empty() || of_b.rowid.empty()) return same_key(of_a, a, b);
  const std::string by_rowid = fmt::format("{}.{}={}.{}", a, of_a.rowid, b, of_b.rowid);
  if (of_a.key.empty()) return by_rowid;
  // In a table with rowids, many rows may have the same primary key if it includes a NULL.
  std::vector<std::string> complete;
  for (const std::string& column : of_a.key)
    complete.push_back(fmt::format("{}.{} NOT NULL", b, column));
  return fmt::format("({} AND ({} OR {}))", same_key(of_a, a, b), conjunction(complete), by_rowid);
}

std::string refers_to(const ForeignKey& key, const std::string& child, const std::string& parent) {
  std::vector<std::string> terms;
  terms.reserve(key.from.size());
  for (std::size_t i = 0; i < key.from.size(); ++i)
    terms.push_back(fmt::format("{}.{}=+{}.{}", parent, key.to[i], child, key.from[i]));
  return conjunction(terms);
}

}  // namespace lockstep::restore
