// Finds where the histories of a cluster end, in a few requests each. It runs on a store worker.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/archive/place.h"

namespace lockstep::node {

struct HistoryEnd {
  ObjectName tail;  // The intact object whose state has the highest index.
  // It is read only if this node's log can continue from there.
  std::optional<ArchivedState> state = {};
  std::optional<ObjectName> base = {};  // The newest one.
  [[nodiscard]] LogIndex index() const;
};

enum class HistorySearch : std::uint8_t {
  known,     // Only the history of the known tail, if there is one. Otherwise as `quick`.
  quick,     // It usually finds the history to continue.
  thorough,  // All histories, and if none reaches the log, where they end.
};

struct HistoryQuery {
  ClusterId cluster;
  // This node can continue a history that ends between these two indexes, both included.
  LogIndex compacted;
  LogIndex applied;
  std::optional<ObjectName> known_tail;  // It counts even if listings do not show it yet.
  HistorySearch search = HistorySearch::thorough;
};

struct HistoryEnds {
  bool has_history = false;
  // The archive records a clone, so any history may be the other cluster's, even if it ends with
  // this node's index, term and hash. None may be continued.
  bool is_cloned = false;
  std::vector<HistoryEnd> ends;  // At most 8, the furthest first.
};

Result<HistoryEnds> find_history_ends(ArchivePlace& place, const HistoryQuery& query);

}  // namespace lockstep::node
