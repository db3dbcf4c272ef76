// Brings chosen tables back from an earlier copy of a database, and keeps the other writes made
// since. It works on a scratch copy of the current database, which also tests the constraints, and
// then writes the SQL script that makes the same changes to the cluster in one transaction.
//
// - A chosen table gets back its missing rows, indexes and triggers. Rows added since stay. The
//   caller decides about rows that differ.
// - A row of another table comes back if it referred, with ON DELETE CASCADE, to a row that comes
//   back. A reference that SET NULL or SET DEFAULT has cleared is set again.
// - With foreign keys enforced, a row stays deleted if its parent does.
// - No trigger fires, and no AUTOINCREMENT counter is lowered.
//
// Memory does not grow with the number of rows.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "restore/rows/difference.h"
#include "sql/restore/autoincrement.h"

namespace lockstep::restore {

// What to do with a row of a chosen table that exists in both copies with different values.
enum class ChangedRows : std::uint8_t {
  refuse,  // Fail, and ask for one of the other two.
  keep,
  revert,
};

struct TableRestore {
  // Paths of scratch files. `result` starts as a copy of `current`, and only it is changed.
  std::string earlier;
  std::string current;
  std::string result;
  std::vector<std::string> names;  // Of tables or views.
  ChangedRows changed_rows = ChangedRows::refuse;
  bool foreign_keys = false;  // Whether the cluster enforces them.
  sql::AutoincrementCounters counters =
      {};  // The highest values since `earlier`, where they are known.
  LocalFiles::Progress progress = {};
  // Returns the path of a later copy in which the chosen tables, named in lower case, still have
  // all their earlier rows, or "". It tells what was deleted on purpose before the mistake, and how
  // far the counters got. It is called at most once, and only if that matters.
  std::function<Result<std::string>(const std::set<std::string>&)> before_mistake = {};
};

struct TablePlan {
  Difference difference;           // From `current` to `result`.
  std::vector<std::string> notes;  // What is left as it is, and why.
  bool raises_counters = false;
  std::uint64_t overwritten_rows = 0;  // By ChangedRows::revert.

  [[nodiscard]] bool empty() const { return difference.empty() && !raises_counters; }
};

// The error of the script if the rows or the schema that it changes are not those of `current`.
inline constexpr char kChangedSincePreview[] = "changed since the preview";

// `put` gets the script in pieces. Errc::refused: the tables cannot be brought back, and the text
// says what to do.
Result<TablePlan> plan_table_restore(const TableRestore& request,
                                     const std::function<Status(std::string_view)>& put);

}  // namespace lockstep::restore
