// Finds the transactions of an archive that an operator may want to undo: schema changes, loads,
// and large changes. The log holds pages and no SQL, so this replays it and compares the database
// before and after each transaction. It blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "restore/archive/archive_source.h"
#include "sql/large_change.h"

namespace lockstep::restore {

// A transaction that deletes or updates all or most rows of a table is listed whatever its size.
struct EventQuery {
  std::optional<WallTime> since = {};
  std::optional<WallTime> until = {};
  std::uint64_t bytes_min = sql::kLargeChangeBytes;  // Of changed pages.
  std::uint64_t rows_min = sql::kLargeChangeRows;    // Added to one table, or lost from it.
  // Is told of each commit that changes rows but is too small to be listed, with the most rows that
  // it deleted or updated in one table.
  std::function<void(LogIndex commit, std::uint64_t rows)> on_omitted = {};
};

struct ArchiveEvent {
  LogIndex index;   // Of the commit.
  LogIndex before;  // Restoring this index gives the database just before the transaction.
  WallTime time;
  bool is_time_exact = true;  // Otherwise the commit may have been earlier.
  std::uint64_t bytes = 0;    // Of changed pages.
  // Such as "DROP TABLE orders". The names in them are not escaped.
  std::vector<std::string> changes = {};
  std::optional<std::uint32_t> requests = {};  // Releases before 0.5.0 did not count them.
};

struct TransactionEffect;
// Whether the transaction is listed as a load, or as a load or VACUUM.
bool may_replace_database(TransactionEffect effect);

// Visits the events of `history` in order, and uses `scratch` for a copy of the database. After
// damage it continues with another base. Returns a description of each stretch that it had to skip.
Result<std::vector<std::string>> list_events(const ArchiveSource& source,
                                             const node::ArchiveHistory& history,
                                             const EventQuery& query, env::File& scratch,
                                             const std::function<void(const ArchiveEvent&)>& visit);

}  // namespace lockstep::restore
