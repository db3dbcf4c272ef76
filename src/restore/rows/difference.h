// Compares two SQLite files, to show what replacing one with the other would change. Rows are
// matched by their primary key, or by their rowid if there is none. Memory does not grow with the
// number of rows.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "restore/rows/table_shape.h"

namespace lockstep::restore {

struct TableDifference {
  std::string name;
  std::uint64_t added = 0;
  std::uint64_t removed = 0;
  std::uint64_t changed = 0;  // In a column that the table has in both files.
  std::string problem = {};   // Why the rows could not be compared, or "".
};

struct SchemaDifference {
  enum class Kind : std::uint8_t { created, dropped, redefined };
  Kind kind = Kind::created;
  std::string type;
  std::string name;
};

// It lists only what differs.
struct Difference {
  std::vector<SchemaDifference> schema;
  std::vector<TableDifference> tables;

  [[nodiscard]] bool empty() const { return schema.empty() && tables.empty(); }
};

// "1 row" or "2 rows".
std::string rows_text(std::uint64_t count);

// The changes that turn the file `from` into the file `to`. Both are scratch copies.
Result<Difference> compare_files(const std::string& from, const std::string& to,
                                 const LocalFiles::Progress& progress);

std::vector<SchemaDifference> compare_schemas(const SchemaShape& from, const SchemaShape& to);
// One of the two may be null, for a table that does not exist.
Result<TableDifference> compare_rows(LocalFiles& files, const TableShape* from,
                                     const TableShape* to);

}  // namespace lockstep::restore
