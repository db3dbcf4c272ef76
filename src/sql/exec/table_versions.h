// TableVersions knows, for each table and index, a log index after which this executor has not
// changed it. A transaction's read need not be repeated if all that it uses is older than its
// snapshot. A write that is rolled back counts too, so the error is always towards repeating.
// Executor's worker only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"

namespace lockstep::sql {

class Statement;

class TableVersions {
 public:
  // Call this before each batch and before a stream's first job. Whatever has run so far is undone,
  // or is in the log at or before `last`.
  void settle(LogIndex last);
  // Call this after a statement's first step.
  void add_writes_of(const Statement& statement);
  // Anything may have changed.
  void change_all() { all_ = kUnsettled; }
  // Whether the statement is a query that would have had the same result at `index`.
  [[nodiscard]] bool is_unchanged_since(const Statement& statement, LogIndex index) const;

 private:
  static constexpr LogIndex kUnsettled{UINT64_MAX};

  LogIndex all_ = kUnsettled;  // An executor knows nothing of earlier terms.
  std::map<std::uint32_t, LogIndex> by_root_;
  std::vector<std::uint32_t> unsettled_;
};

}  // namespace lockstep::sql
