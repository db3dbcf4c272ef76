// Rebuilds a database file from one history of an archive. It blocks, and holds a few objects in
// memory. restore/archive/archive_restore.h lists an archive and chooses the history.
//
// A restore uses the newest base that works and any intact log object that has the next entry, so
// it fails only if an object without a substitute is missing or corrupt.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/disk.h"
#include "node/archive/catalog.h"

namespace lockstep::restore {

// At most one of the two is set. Neither means the last archived entry.
struct RestorePoint {
  std::optional<LogIndex> index = {};
  std::optional<WallTime> time = {};  // Restoring stops before the first entry with a later time.
};

// The archived times cannot tell which index from `earliest` to `latest` was current at a time.
struct TimeDoubt {
  LogIndex earliest;
  LogIndex latest;
};

struct RestoredDatabase {
  LogIndex index;
  WallTime time;
  node::ArchivedState state;
  std::string history = {};  // Of the base that was used.
  std::optional<TimeDoubt> doubt = {};
  std::vector<std::string> notes = {};  // Warnings for the user, which also explain `doubt`.
};

struct RestoreProgress {
  std::string_view phase;
  std::uint64_t done = 0;
  std::uint64_t total = 0;  // 0: unknown.
};
// It is called very often. Its error ends the restore, and must not be Errc::corrupt.
using ProgressSink = std::function<Status(const RestoreProgress&)>;

// Errc::not_found and Errc::corrupt count as damage. Any other error ends the restore.
using ReadObject = std::function<Result<std::string>(const std::string& name)>;

struct RestoreHooks {
  ProgressSink progress = {};
  // Announces, possibly again, an object that will probably be one of the next kReadAhead read.
  std::function<void(const std::string& name)> expect = {};
};
inline constexpr std::size_t kReadAhead = 16;

// Replaces the content of `out` by the database at `point`, and verifies every page against the
// hash that the leader computed. After an error the content is undefined. Errc::corrupt: the intact
// objects do not suffice. Errc::refused: the point is before or after this history.
Result<RestoredDatabase> restore_archive(const node::ArchiveHistory& history,
                                         const RestorePoint& point, const ReadObject& read,
                                         env::File& out, const RestoreHooks& hooks = {});

// RFC 3339 in UTC, without trailing zeros in the fraction.
std::string time_text(WallTime time);

}  // namespace lockstep::restore
