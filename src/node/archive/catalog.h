// What the names of an archive's objects say: which histories exist, and what can be restored from
// them. Nothing here reads an object.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/archive/objects.h"

namespace lockstep::node {

// Every index from `first` to `last`, both included, can be restored.
struct RestorableRange {
  LogIndex first;
  LogIndex last;
  WallTime from;
  WallTime until;
};

struct ArchiveHistory {
  std::string name;
  // Each list is ordered by `first`. Logs may overlap, after a retry or a change of leader.
  std::vector<ObjectName> bases;
  std::vector<ObjectName> parts;
  std::vector<ObjectName> logs;
  std::vector<ObjectName> starts;

  [[nodiscard]] std::string_view cluster() const;
  // The log or base whose state has the highest index. Null if there are only parts.
  [[nodiscard]] const ObjectName* tail() const;
  [[nodiscard]] WallTime newest_time() const;
  // The parts of `base` in order. Errc::not_found if one is missing.
  [[nodiscard]] Result<std::vector<ObjectName>> parts_of(const ObjectName& base) const;
  // In ascending order. Damage makes more than one, or none.
  [[nodiscard]] std::vector<RestorableRange> ranges() const;
  // Whether the newest base and the log after it can restore `index`.
  [[nodiscard]] bool newest_base_reaches(LogIndex index) const;
  // Whether the cluster enforced foreign keys at `index`. Release 0.2.0 did not record that.
  [[nodiscard]] std::optional<bool> foreign_keys_at(LogIndex index) const;
};

// The index of the state that a log or base object holds.
LogIndex state_index(const ObjectName& name);

// Orders the histories from the oldest to the newest. Names of other files are ignored.
std::vector<ArchiveHistory> read_catalog(const std::vector<std::string>& names);

}  // namespace lockstep::node
