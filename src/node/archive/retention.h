// Decides which objects have expired, and deletes them. It runs on a store worker.
//
// An object expires only because of a later base that is older than the cutoff, and that has just
// been read back intact. An incomplete listing therefore only delays a deletion.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/archive/place.h"

namespace lockstep::node {

// The objects of `history` that only restore indexes before `kept`, and earlier copies of the
// base at that index.
struct Expiry {
  std::string history;
  LogIndex kept;
  std::optional<ObjectName> base = {};  // The one that stays, if any.
  std::string deleted_through = {};     // The name of the last object that was deleted.
};

struct RetentionPlan {
  std::vector<Expiry> expired;
  // The time of the oldest base that stays and from which the log of the current history is whole.
  std::optional<WallTime> restorable_from;
  CorruptObjects corrupt;  // The given ones, and those that were found.
};

// Every moment from `cutoff` on stays restorable. Other clusters' objects never expire.
Result<RetentionPlan> plan_retention(ArchivePlace& place, ClusterId cluster,
                                     const std::string& current, WallTime cutoff,
                                     CorruptObjects corrupt);

// Deletes at most 1,000 objects, bases first. Returns what remains to be deleted, if anything.
Result<std::optional<Expiry>> delete_expired(ArchivePlace& place, Expiry expiry);
// Deletes the settings records that only the expired objects needed. `last_writer` is that of the
// newest log object, which may get successors.
Status delete_expired_settings(ArchivePlace& place, const Expiry& expiry,
                               std::optional<std::uint64_t> last_writer);

}  // namespace lockstep::node
