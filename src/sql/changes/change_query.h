// Reads the change log (sql/changes/change_log.h) with an ordinary query, on any node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "sql/changes/change_format.h"
#include "sql/result.h"

namespace lockstep::sql {

// A reader's place in the log.
struct ChangeCursor {
  static constexpr std::uint64_t kIndexMax = (std::uint64_t{1} << (63 - kPartBits)) - 1;
  std::uint64_t since = 0;  // Every commit up to this log index has been read.
  // Inside a commit: its log index, and the id of the last part that was read. Otherwise 0.
  std::uint64_t entry = 0;
  std::int64_t part_id = 0;
  // The stamp of the newest commit up to `since`, or 0 if it is not known. A cluster that was
  // restored from a copy of its disks uses indexes again, but with other stamps.
  std::int64_t stamp = 0;
};

struct ChangePart {
  std::uint64_t index = 0;
  std::int64_t stamp = 0;
  std::uint64_t number = 0;
  bool has_more = false;
  std::string events;
};

struct ChangePage {
  std::optional<ChangeLogState> state;  // Absent: changes are not being captured.
  // The rest is empty unless the log holds everything after the cursor.
  bool is_retained = false;
  std::int64_t since_stamp = 0;  // The cursor's `stamp`, which is looked up if it was 0.
  std::vector<ChangePart> parts;
  ChangeCursor next;
  bool is_last = false;  // The log has nothing after `next`.
};

// The command for Node::read() that returns about `bytes` of parts after the cursor, or with 0 only
// the state. Precondition: `cursor.since` is at most kIndexMax.
std::string change_query(const ChangeCursor& cursor, std::uint64_t bytes);
// `applied` is an index that the node had applied before the query began. Errc::busy: the query
// failed, and may be tried again. Errc::corrupt: the log cannot be read.
Result<ChangePage> change_page(CommandResult result, const ChangeCursor& cursor,
                               std::uint64_t applied);

}  // namespace lockstep::sql
