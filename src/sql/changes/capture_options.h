// What a leader captures, and for how long the change log (sql/changes/change_log.h) keeps it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "sql/util/lane_locks.h"

namespace lockstep::sql {

struct CaptureOptions {
  // Whether a table's changes are captured. Empty: all are. It is called on the execute worker.
  std::function<bool(std::string_view table)> table_filter = {};
  bool row_ids_only = false;
  std::uint64_t retention_bytes = std::uint64_t{256} << 20U;
  std::int64_t retention_ms = std::int64_t{24} * 3'600'000;
  // The size of the parts in which a commit's events are stored and sent.
  std::size_t part_bytes = std::size_t{256} << 10U;
  // If set, commits above `delivered` do not expire by age, and count as dropped if they must go.
  bool has_webhook = false;
  // The webhook has accepted every commit up to this log index. The event loop sets it, and the
  // executor stores it with its next batch.
  SharedWord<std::uint64_t> delivered = 0;
  // The executor counts here the commits whose events did not all fit into the log.
  mutable SharedWord<std::uint64_t> incomplete_commits = 0;
};

}  // namespace lockstep::sql
