// Rebuilds a database file from an archive. It blocks, and holds a few objects in memory.
//
// A base is copied during writes, so its pages belong to different indexes. Diffs are byte ranges,
// and applying all that were committed since the copy began gives each byte its last value.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "env/disk.h"
#include "node/archive/catalog.h"

namespace lockstep::node {

// Exactly one of the two is set.
struct RestorePoint {
  std::optional<LogIndex> index = {};
  std::optional<WallTime> time = {};  // Restoring stops before the first entry with a later time.
};

struct RestoredDatabase {
  LogIndex index;
  WallTime time;
  ArchivedState state;
};

using ReadObject = std::function<Result<std::string>(const std::string& name)>;

// Writes the database at `point` to the empty file `out`, and verifies every page against the
// hash that the leader computed. A missing or corrupt object is an error, after which the content
// of `out` is undefined.
Result<RestoredDatabase> restore_archive(const ArchiveHistory& history, const RestorePoint& point,
                                         const ReadObject& read, env::File& out);

}  // namespace lockstep::node
