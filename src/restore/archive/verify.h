// Checks that every moment of an archive's retention window can be restored. It reads every base
// and log object of the window, replays the log from each base to the next, and compares the pages
// with the cluster's hash. It blocks, and only reads the store.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "restore/archive/archive_source.h"

namespace lockstep::restore {

struct ArchiveVerdict {
  std::vector<std::string> problems;  // The window is intact if there are none.
  std::vector<std::string> notes;
  // The rest is valid only without problems.
  std::string cluster;
  std::uint64_t bases = 0;
  WallTime from;
  WallTime until;
  WallTime last_upload;  // The time of the object with the latest state, which may precede `until`.
  RestoredDatabase newest;
};

// Clocks may differ by this much. A time that is further ahead comes from a wrong clock.
inline constexpr Duration kClockTolerance = std::chrono::minutes(1);

// The check of --max-age. Errc::stale: `what` is older than that, or is dated in the future.
Status check_age(std::string_view what, WallTime time, WallTime now, Duration max_age);

// Checks the time from `window_start` on, for the last cluster among the histories that begin with
// `history`. It is a problem if that cluster may be a staging copy of another one among them.
// Without problems, `scratch` then holds the newest database. Errors are those of
// restore_from_archive(), except that damage is a problem.
Result<ArchiveVerdict> verify_archive(const ArchiveSource& source, const std::string& history,
                                      WallTime window_start, env::File& scratch);

}  // namespace lockstep::restore
