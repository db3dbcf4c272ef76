// The rowids that SQLite generates for a statement. A transaction that is rolled back and repeated
// later must get the same ones, so they are recorded with its statements and supplied again.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/hash.h"

namespace lockstep::sql {

// Identifies a table by its name, because DROP TABLE and VACUUM give root pages to other tables.
// The records of a leader that runs 0.4.0 have root pages, which the top bit keeps from matching.
// Two tables with one ID skip each other's reserved rowids, which only leaves gaps.
inline std::uint32_t table_id(std::string_view name) {
  return static_cast<std::uint32_t>(hash64(name)) | 0x8000'0000U;
}

struct GeneratedKey {
  std::uint32_t table = 0;  // See table_id().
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
