#include "node/read/read_session.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"

namespace lockstep::node {

// A transaction's snapshot must not be at index 0, which in Step::seen means that it has not read.
ReadSession::ReadSession(bool wants_session_reads, std::optional<LogIndex> from_client,
                         std::shared_ptr<const VisibleIndex> visible)
    : wants_session_reads_(wants_session_reads),
      visible_(std::move(visible)),
      is_known_(from_client > LogIndex{}),
      from_client_(from_client.value_or(LogIndex{})) {
  CHECK(visible_ != nullptr);
}

std::optional<LogIndex> ReadSession::index_to_await() const {
  if (!is_known_) return std::nullopt;
  return std::max(from_client_, observed_);
}

// The client's own index is left out, because nothing here proves that it is committed.
std::optional<LogIndex> ReadSession::for_response() const {
  if (!is_known_ && !LOCKSTEP_BUG(unknown_position_reported)) return std::nullopt;
  const LogIndex visible{LOCKSTEP_BUG(position_omits_reads) ? 1 : visible_->load()};
  const LogIndex index = std::max(observed_, visible);
  return index > LogIndex{} ? std::optional(index) : std::nullopt;
}

void ReadSession::observe(Position position) {
  observed_ = std::max(observed_, position.index);
  if (!position.is_current) return;
  is_known_ = true;
  from_client_ = {};
}

}  // namespace lockstep::node
