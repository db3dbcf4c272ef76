// Decides whether a restore to a time has exactly the commits up to that time.
//
// An archived time is a reading of the archiving leader's clock. It can mislead in two ways. It is
// only an upper bound if that node did not commit the entry itself. And times go backwards if a
// clock is set back, or the next leader's clock is behind.
#pragma once

#include <optional>

#include "restore/archive/restore_log.h"

namespace lockstep::restore {

// The replay has reached `restored`, and the next entry is unavailable for the reason `why`.
// Succeeds, perhaps with a note, if the archive shows that the database was still the same at
// `time`. Otherwise the error names the indexes to choose from.
Status check_unchanged_until(const node::ArchiveHistory& history, ArchiveReader& reader,
                             WallTime time, const Error& why, RestoredDatabase& restored);

// Sets `restored.doubt` and adds a note if another index may have been current at `time`.
// `first_late` is the first restored entry that the replay saw with a later time.
Status find_time_doubt(const node::ArchiveHistory& history, ArchiveReader& reader, WallTime time,
                       std::optional<LogIndex> first_late, RestoredDatabase& restored);

}  // namespace lockstep::restore
