// The stream and each request to rqlite's endpoints have their own last_insert_rowid(), changes()
// and total_changes(), but a script must see one connection. SQLite sets these counters only by
// writing, so the shell carries them over by writing to a TEMP table, which it drops at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/stream/statement.h"

namespace lockstep::shell {

// The bits of a client::CounterSet.
inline constexpr std::size_t kCallsRowid = 0;
inline constexpr std::size_t kCallsChanges = 1;
inline constexpr std::size_t kCallsTotal = 2;

client::CounterSet counters_called(std::span<const client::Statement> statements);

struct CounterWrite {
  [[nodiscard]] std::int64_t rows() const;
  [[nodiscard]] std::vector<std::string> statements() const;

  std::int64_t rowid = 0;
  std::int64_t changes = 0;
  std::int64_t rows_min = 1;  // What total_changes() must grow by. Only a row sets the rowid.
};

}  // namespace lockstep::shell
