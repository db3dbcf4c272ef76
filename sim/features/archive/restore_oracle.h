// RestoreOracle checks restores from the archive against the commit times that it records itself.
//
// A restore to a time must have exactly the commits up to that time, or name a range of indexes
// that includes the right one. An entry that its own leader archived has one true time, on that
// leader's clock. For any other entry, the reading of any machine's clock counts as true.
//
// With some objects hidden or corrupted, a restore must still succeed if the rest suffice. A
// wrong page in an object with a valid checksum must never reach the restored file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "restore/archive/archive_restore.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class LateAppends;
class Machine;

// The database hash, counted from the file and not taken from the restore's own check.
std::uint64_t hash_of_restored(const std::string& file, node::ArchivedState state);

class RestoreOracle {
 public:
  // The stored bytes by object name, without the prefix of the archive.
  using Objects = std::map<std::string, std::string_view>;

  RestoreOracle(Violations& violations, const LateAppends& late_appends, Rng rng)
      : violations_(violations), late_appends_(late_appends), rng_(rng) {}

  // Records when entries are applied.
  void after_step(const Machine& machine, const std::vector<const Machine*>& all);
  // Restores one history to a time, and once more with damage. It changes no object.
  void check(TimePoint now, const Objects& objects);

 private:
  struct Commit {
    // The range of the machines' clocks when the entry was first applied. A clock that is later set
    // back extends it, since a node may stamp the entry again after a restart. So does a clock that
    // is set forward before its node has applied the entry.
    WallTime lowest;
    WallTime highest;
    std::optional<WallTime> on_leader = {};
    std::optional<std::uint64_t> hash = {};
  };
  struct Observed {
    LogIndex applied;
    WallTime wall;
    std::optional<std::int64_t> offset_ms;  // Of the wall time from the monotonic time.
  };
  // What the intact objects of a history hold.
  struct Content {
    struct Entry {
      bool commits = false;
      std::vector<WallTime> times = {};    // One for each copy.
      WallTime earliest = {};              // The lowest of all copies.
      std::optional<WallTime> exact = {};  // Of a copy that claims to have the exact time.
    };
    std::string history;
    std::map<LogIndex, Entry> entries;
    std::vector<node::ObjectName> bases;  // Those with all their parts.
    std::vector<node::ObjectName> listed_bases;
    std::vector<node::ObjectName> corrupt_logs = {};

    [[nodiscard]] bool restores(LogIndex index, std::optional<WallTime> time) const;
    [[nodiscard]] bool suffices_for(const restore::RestorePoint& point) const;
  };

  static Content read_content(const std::string& history, const Objects& objects);
  restore::RestorePoint draw_point(const Content& content, bool is_time);
  void check_restore(TimePoint now, const Objects& objects, const Content& content,
                     const restore::RestorePoint& point);
  void check_wrong_page(TimePoint now, Objects objects, Content content);
  // Returns what is wrong, or "".
  [[nodiscard]] std::string check_time(const Content& content, WallTime time,
                                       const restore::RestoredDatabase& restored) const;
  [[nodiscard]] const Commit* find_commit(const Content& content, LogIndex index) const;

  Violations& violations_;
  const LateAppends& late_appends_;
  Rng rng_;
  std::map<std::string, std::map<LogIndex, Commit>, std::less<>> commits_;  // By cluster ID.
  std::map<std::size_t, Observed> machines_;
};

}  // namespace lockstep::sim
