// Tells what the users of a cluster have committed in a stretch of its archive: what an undo would
// discard, and what stands in its way.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "restore/archive/archive_source.h"
#include "sql/restore/autoincrement.h"

namespace lockstep::restore {

// Tables are named in lower case, except in `counters`.
struct LaterCommits {
  // The commits that changed the users' rows, schema or version numbers. Those that changed only
  // system tables, such as the webhook's delivery mark, are left out.
  std::uint64_t commits = 0;
  std::uint64_t watched_commits = 0;  // Those among them that wrote a watched table.
  // The first commit that looks like a load or a VACUUM. A load whose effect on the schema a single
  // statement could have is not noticed.
  std::optional<LogIndex> replaced = {};
  std::set<std::string> redefined = {};  // The tables that were dropped, altered or rebuilt.
  // The highest value that each counter had, also under a later name of its table.
  sql::AutoincrementCounters counters = {};
  // The number of requests in the first commit, if its entry records that.
  std::optional<std::uint32_t> first_requests = {};
};

// Examines the commits in (after, last]. It replays the log in `scratch`, and blocks.
// Errc::corrupt: `history` lacks an object that is needed.
Result<LaterCommits> examine_later_commits(const ArchiveSource& source,
                                           const node::ArchiveHistory& history, LogIndex after,
                                           LogIndex last, const std::set<std::string>& watched,
                                           env::File& scratch);

}  // namespace lockstep::restore
