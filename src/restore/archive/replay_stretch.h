// Replays a stretch of an archive's log under an observer. It blocks.
#pragma once

#include <functional>
#include <string_view>

#include "restore/archive/archive_source.h"
#include "restore/archive/restore_replay.h"

namespace lockstep::restore {

struct StretchObserver {
  // It also sees the transactions before the stretch, during which the file is not consistent. The
  // first transaction of the stretch may begin among them.
  ReplayObserver& observer;
  std::string_view phase;              // For progress reports.
  std::function<Status()> start;       // Called when the file has the state before the stretch.
  std::function<bool()> is_done = {};  // Ends the replay early.
};

// Replays the entries in (after, last] in `scratch`. Errc::corrupt: `history` lacks an object that
// is needed.
Status replay_stretch(const ArchiveSource& source, const node::ArchiveHistory& history,
                      LogIndex after, LogIndex last, env::File& scratch,
                      const StretchObserver& watch);

}  // namespace lockstep::restore
