// The tables of the programs (program.h), whose names begin with "pr_".
//
// A row with a generated key or a time is never deleted, and its column `op` keeps the tag of the
// statement that inserted it. So one read at the end of a run reveals every key and time. A
// statement inserts at most one row into each table.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::sim::hrana {

// The tables of stocks, prices and pages have the rows 1 to this number.
inline constexpr std::int64_t kProgramRows = 8;

struct ProgramRow {
  std::string table;
  std::int64_t tag = 0;
  // The other columns. In place of a foreign key, it has the tag of the parent row.
  std::string values;
  std::int64_t key = 0;   // It is 0 unless it was generated.
  std::int64_t time = 0;  // In Unix milliseconds, or 0.

  auto operator<=>(const ProgramRow&) const = default;
  [[nodiscard]] std::string text() const;
};

// The statements that create the tables. Executing them again has no effect. Half of the tables
// with generated keys have AUTOINCREMENT, and `variant` chooses which half.
std::vector<std::string> program_schema(bool variant);
std::vector<std::string> tables_with_generated_keys();

// A query for all rows, and the meaning of one row of its result.
std::string program_rows_query();
ProgramRow program_row_of(const std::vector<std::string>& cells);

}  // namespace lockstep::sim::hrana
