// Finds how long some tables kept all their rows after a given point. No ON DELETE action can have
// started from them until then, so a row of another table that vanished earlier did not cascade.
#pragma once

#include <set>
#include <string>

#include "restore/archive/archive_source.h"

namespace lockstep::restore {

// Returns the index just before the first transaction in (after, last] that may have deleted or
// updated a row of `tables`, which are named in lower case, or `last` if there is none. It replays
// the log in `scratch`, and blocks. Errc::corrupt: `history` lacks an object that is needed.
Result<LogIndex> index_before_first_loss(const ArchiveSource& source,
                                         const node::ArchiveHistory& history, LogIndex after,
                                         LogIndex last, const std::set<std::string>& tables,
                                         env::File& scratch);

}  // namespace lockstep::restore
