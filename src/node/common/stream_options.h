// The limits of streams (node/stream/streams.h).
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <vector>

#include "base/time.h"
#include "raft/messages.h"
#include "sql/stream.h"

namespace lockstep::node {

// Is told of a stream's stamped statements (wire::Command) when their entry is proposed, which may
// never be committed. A failed one is listed only for a constraint error: OR FAIL keeps changes.
using StreamObserver = std::function<void(raft::Position entry,
                                          const std::vector<sql::ObservedStatement>& statements)>;

struct StreamOptions {
  // A write transaction loses the writer when its client sends nothing for `idle_timeout`. It is
  // rolled back `total_timeout` after its first write. Zero: never.
  Duration idle_timeout = seconds(5);
  Duration total_timeout = std::chrono::minutes(5);
  // A transaction that does not hold the writer is rolled back when it is idle for this long.
  Duration read_idle_timeout = seconds(60);
  Duration stream_idle_timeout = std::chrono::minutes(10);  // A stream is closed after this.
  std::size_t streams_max = 10'000;
  std::size_t snapshots_max = 256;   // Transactions that have only read.
  std::size_t connections_max = 64;  // Streams with TEMP objects.
  // Of the statements that a transaction remembers, in order to repeat them.
  std::size_t recorded_bytes_max = std::size_t{1} << 20U;
  StreamObserver observer = {};
};

}  // namespace lockstep::node
