// Tells the leader which log entries may have changed the data. After such an entry, a claim is
// stale, and a repeated transaction needs a later time.
//
// An entry that only stores an idempotency key changes pages, but no data. After a failover, the
// second commit of a transaction without changes writes one, and must not fail the transactions
// that follow it. Only the leader that has executed such an entry can tell it from others.
//
// Event-loop thread only.
#pragma once

#include <deque>

#include "base/ids.h"

namespace lockstep::node {

class Consensus;

class DataChanges {
 public:
  explicit DataChanges(const Consensus& consensus) : consensus_(consensus) {}

  // This leader has proposed an entry that stores only a key. The indexes must increase. The latest
  // 1,024 are kept, and older ones count as changes.
  void note_key_only(LogIndex at);
  // Must be called when the term ends, because another leader can replace those entries.
  void forget_keys() { key_only_.clear(); }

  // An entry that is no longer in memory counts as a change.
  [[nodiscard]] bool may_be_in(LogIndex at) const;
  [[nodiscard]] bool has_any_after(LogIndex index) const;

 private:
  const Consensus& consensus_;
  std::deque<LogIndex> key_only_;
};

}  // namespace lockstep::node
