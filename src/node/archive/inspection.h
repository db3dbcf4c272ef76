// Checks that the objects of a history still exist and are intact. It runs on a store worker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/archive/place.h"

namespace lockstep::node {

// What the names of the log objects say about the entries after some index.
struct LogWalk {
  LogIndex reached;                 // The last entry in any listed object.
  std::optional<LogIndex> missing;  // The last entry before that which is in none.
};

// Lists the log after `index`, and lists again where an entry seems to be missing.
Result<LogWalk> walk_log(ArchivePlace& place, const std::string& history, LogIndex index,
                         const CorruptObjects& corrupt);

// How far the objects of a base, and the log after it, have been read back.
struct ReadBackCursor {
  std::uint64_t parts = 0;
  std::string log;  // The name of the last log object that was read.
  bool is_at_end = false;
};

// Whether the newest base and the log after it restore the last archived entry.
struct Inspection {
  // The caller sets these four, and inspect_history() updates all but `tail`.
  ObjectName base;
  std::optional<ObjectName> tail = {};  // The last log object that was uploaded.
  CorruptObjects corrupt = {};
  ReadBackCursor cursor = {};

  bool is_base_listed = false;
  bool has_old_key = false;  // The base is not encrypted as new objects are.
  LogIndex listed_through = {};
  std::string damage = {};  // It is empty if there is none.
  bool is_gap = false;      // An earlier base does not make up for the damage.
};

// Lists all these objects, and reads at most 500 of them, or 64 MiB.
Result<Inspection> inspect_history(ArchivePlace& place, Inspection inspection);

// Reads all objects of a base, and adds a corrupt one to `corrupt`.
Result<bool> is_base_intact(ArchivePlace& place, const ObjectName& base, CorruptObjects& corrupt);

// The ID of the encryption key, or "", by the name of an object.
using ObjectKeys = std::map<std::string, std::string>;

// Examines the objects of a cluster that tell which keys it needs. A leader begins a base whenever
// its key changes, so these are the `start` and `base` objects, and the first and last log object
// of each upload by one node. Objects in `known` are not examined again.
Result<ObjectKeys> find_used_keys(ArchivePlace& place, ClusterId cluster, const ObjectKeys& known);

}  // namespace lockstep::node
