// The rowids that SQLite generates for a statement. A transaction that is rolled back and repeated
// later must get the same ones, so they are recorded with its statements and supplied again.
#pragma once

#include <cstdint>
#include <vector>

namespace lockstep::sql {

struct GeneratedKey {
  std::uint32_t table = 0;  // The table's root page in the main database.
  std::int64_t rowid = 0;

  friend bool operator==(const GeneratedKey&, const GeneratedKey&) = default;
};
using GeneratedKeys = std::vector<GeneratedKey>;

// Whether a statement can be expected to have the same outcome when it runs again. The values are
// ordered, so a transaction is as repeatable as the maximum over its statements.
enum class Repeatable : std::uint8_t {
  freely,
  // Only if nothing else was written meanwhile, so it keeps the writer in concurrent mode.
  after_fault,
  never,
};

// What one run of a statement did besides producing its result.
struct StatementTrace {
  GeneratedKeys keys;      // In the order of generation, including those of triggers.
  std::uint64_t cost = 0;  // Steps of SQLite's virtual machine.
  Repeatable repeatable = Repeatable::freely;
};

}  // namespace lockstep::sql
