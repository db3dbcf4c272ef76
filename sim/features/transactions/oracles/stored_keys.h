// StoredKeys: the rowids that the pages of the committed log hold. If a leader says that it gave a
// row another rowid than SQLite would, plain SQLite tries that one, and must then have exactly the
// rowids that the entry has stored.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/ids.h"
#include "sim/oracles/differential.h"
#include "sim/oracles/violation.h"
#include "sql/database.h"

namespace lockstep::sim {

// How the rowids of the Hrana workload's tables differ between two main files, or "". Each of those
// tables has the column `op`, which identifies the row's writer.
std::string difference_in_keys(std::string stored, std::string expected);

class StoredKeys {
 public:
  StoredKeys(EntryAt log, const sql::DatabaseOptions& options)
      : log_(std::move(log)), options_(options) {}

  // Compares the database after the entry at `index` with the main file `expected`. The index must
  // not decrease from call to call.
  std::string difference_at(LogIndex index, std::string expected);

 private:
  const EntryAt log_;
  const sql::DatabaseOptions options_;
  Violations unused_;
  std::optional<Differential> replica_;  // Most runs never need it.
};

}  // namespace lockstep::sim
