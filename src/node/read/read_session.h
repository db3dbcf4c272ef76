// Session reads (docs/guide/consistency.md). A client carries a position: a committed log index
// that is not below anything it has written or read. A node that has applied that index can serve
// the client without asking the leader.
//
// A ReadSession follows the position through one request. The position is either known or unknown,
// and only a known one allows a session read or goes into the response.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

// The last index that a reader of this node can see. It is raised before entries are applied,
// because a reader can see them before Applier::applied() says so. Any thread may read it.
using VisibleIndex = sql::SharedWord<std::uint64_t>;

// A committed index that is not below anything that a result shows.
struct Position {
  LogIndex index;
  // It is also not below the commit index at the arrival of the request.
  bool is_current = false;
};

// Only the event loop changes it, and never while a read of its request runs on a worker.
class ReadSession {
 public:
  // `from_client` is the position that the client sent, if that is of this cluster.
  ReadSession(bool wants_session_reads, std::optional<LogIndex> from_client,
              std::shared_ptr<const VisibleIndex> visible);

  [[nodiscard]] bool wants_session_reads() const { return wants_session_reads_; }
  // The index that a session read must wait for, or nullopt if the position is unknown. It comes
  // from the client, so it may never be reached.
  [[nodiscard]] std::optional<LogIndex> index_to_await() const;
  // The position for the response, or nullopt if it is unknown. It is committed, but may be below
  // the client's. The worker of a read may call this once the read has produced rows.
  [[nodiscard]] std::optional<LogIndex> for_response() const;

  // The request has got a result. A current position makes an unknown one known.
  void observe(Position position);
  // The response may show something that no known index covers, or the request may have written.
  void forget() { is_known_ = false; }

 private:
  const bool wants_session_reads_;
  const std::shared_ptr<const VisibleIndex> visible_;
  bool is_known_;
  LogIndex from_client_;  // Zero once a current position has replaced it.
  LogIndex observed_;
};

}  // namespace lockstep::node
