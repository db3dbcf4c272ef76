// The database of release 0.1.0 or earlier, whose log holds SQL statements. What a statement did
// depended on that release's SQLite and limits, so running it again is never trusted. After a
// crash, however, the WAL usually still holds the state that the old release had reached. A replay
// on a scratch copy tells whether that state includes the whole log.
//
// Nothing here changes the directory. Before the first turn.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "sql/database.h"

namespace lockstep::sql {

// Whether the entry holds a write of an earlier release. Strong reads do not count.
bool holds_statements(const raft::Entry& entry);

// Returns the next entries of a log, in order, and none at its end.
using NextEntriesFn = std::function<Result<std::vector<raft::Entry>>()>;

// Replays the entries that follow `durable`. If that gives the rows of the whole WAL, returns the
// state that names this WAL, at the last entry that holds statements. Errc::needs_migration: it
// does not, for the reason in the text. Errc::no_space: the scratch copy does not fit on the disk.
Result<storage::DurableState> confirm_old_wal(env::Disk& disk, const DatabaseOptions& options,
                                              const storage::DurableState& durable,
                                              const NextEntriesFn& next_entries);

// Returns the page sum of `state`, after checking that Database::open() accepts it.
Result<std::uint64_t> compute_page_sum(env::Disk& disk, const DatabaseOptions& options,
                                       const storage::DurableState& state);

}  // namespace lockstep::sql
