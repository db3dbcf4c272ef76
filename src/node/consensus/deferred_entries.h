// DeferredEntries holds back the log writes and messages of consecutive proposals, so that they
// share one sync and one message to each follower. To the core this is a slower disk and network.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/core.h"

namespace lockstep::node {

struct DeferredEntries {
  std::vector<raft::Write> writes;
  std::vector<raft::Message> messages;  // Their entries are not filled in yet.
  std::uint64_t bytes = 0;              // Of the entries' payloads.

  [[nodiscard]] bool empty() const { return writes.empty(); }
  // Takes the write and the messages out of the effects of an accepted proposal.
  void take(raft::Effects& effects);
  // Whether these effects have to wait for what is held back. Heartbeats and read rounds that refer
  // only to earlier entries do not. Precondition: !empty().
  [[nodiscard]] bool must_precede(const raft::Effects& effects) const;
};

}  // namespace lockstep::node
