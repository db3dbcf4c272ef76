// The schema of one of the databases of LocalFiles, and the SQL expressions that relate the rows
// of a table in two of them.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "restore/rows/local_files.h"
#include "sql/backup/module_table.h"

namespace lockstep::restore {

// Columns are named in lower case and in quotes.
using ColumnNames = std::vector<std::string>;

struct SchemaObject {
  std::string type;
  std::string name;
  std::string table;  // In lower case.
  std::string sql;
};

struct ForeignKey {
  std::string parent;  // In lower case.
  ColumnNames from;
  ColumnNames to;
  std::string on_delete;  // As PRAGMA foreign_key_list spells it.

  [[nodiscard]] bool clears() const { return on_delete.starts_with("SET "); }
  [[nodiscard]] bool acts() const { return clears() || on_delete == "CASCADE"; }
};

struct TableShape {
  std::string name;
  std::string path;  // Its schema and its quoted name.
  sql::ModuleTable module;
  // Why its rows cannot be compared or copied, or "". If set, ignore the other fields.
  std::string problem = {};
  ColumnNames columns = {};                          // Without generated and hidden columns.
  std::map<std::string, std::string> defaults = {};  // SQL expressions, by column.
  ColumnNames key = {};                              // The primary key, if it has one.
  std::vector<std::string> key_collations = {};
  std::string rowid = {};  // The name of the rowid, if it has one that is not the primary key.
  std::vector<ForeignKey> foreign_keys = {};
  // The tables that it refers to but that do not exist. `foreign_keys` omits these references.
  std::set<std::string> missing_parents = {};

  // The columns that identify a row within one database.
  [[nodiscard]] ColumnNames address() const { return rowid.empty() ? key : ColumnNames{rowid}; }
  // The columns that an INSERT needs to reproduce a row.
  [[nodiscard]] ColumnNames stored() const;
  // Whether it is a virtual table that only shows or indexes the content of other tables.
  [[nodiscard]] bool is_derived() const;
};

// The user's objects: neither SQLite's own tables nor the shadow tables of its modules.
struct SchemaShape {
  std::vector<SchemaObject> objects;         // In the order of their creation.
  std::map<std::string, TableShape> tables;  // By name in lower case.
  bool has_counters = false;                 // It has sqlite_sequence.

  // Both return null if there is none. Triggers have a name space of their own.
  [[nodiscard]] const SchemaObject* object(std::string_view name, bool is_trigger) const;
  [[nodiscard]] const TableShape* table(std::string_view name) const;
};

Result<SchemaShape> read_schema_shape(LocalFiles& files, const std::string& schema);

// "a.x,a.y", or "x,y" for an empty `alias`.
std::string column_list(const std::string& alias, const ColumnNames& columns);
// The columns of `a` that `b` has too.
ColumnNames shared_columns(const ColumnNames& a, const ColumnNames& b);

// The condition that all `terms` hold.
std::string conjunction(std::span<const std::string> terms);

// The rest return conditions on rows with the aliases `a` and `b`.
// They have identical values in `columns`.
std::string same_values(const ColumnNames& columns, const std::string& a, const std::string& b);
// They have the same address(). SQLite can look up `a` by an index.
std::string same_address(const TableShape& table, const std::string& a, const std::string& b);
// They are the same row at two times: by the primary key, or without one by the rowid. Returns ""
// if the two tables have different keys.
std::string same_row(const TableShape& of_a, const TableShape& of_b, const std::string& a,
                     const std::string& b);
// `child` refers to `parent`, by the affinity and collation that SQLite uses for foreign keys.
std::string refers_to(const ForeignKey& key, const std::string& child, const std::string& parent);

}  // namespace lockstep::restore
