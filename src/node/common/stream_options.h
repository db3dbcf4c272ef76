// The limits of streams (node/stream/streams.h).
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "raft/messages.h"

namespace lockstep::node {

// Is told of a stream's stamped statements (wire::Command) when their entry is proposed, which may
// never be committed. A failed one is listed only for a constraint error: OR FAIL keeps changes.
using StreamObserver =
    std::function<void(raft::Position entry, const std::vector<std::string>& commands)>;

struct StreamOptions {
  // A write transaction is rolled back when its client sends nothing for `idle_timeout`, or when it
  // has held the writer for `total_timeout`. Zero: never.
  Duration idle_timeout = seconds(5);
  Duration total_timeout = std::chrono::minutes(5);
  Duration read_idle_timeout = seconds(60);  // The same for a transaction that has only read.
  Duration stream_idle_timeout = std::chrono::minutes(10);  // A stream is closed after this.
  std::size_t streams_max = 10'000;
  std::size_t snapshots_max = 256;   // Transactions that have only read.
  std::size_t connections_max = 64;  // Streams with TEMP objects.
  // Of the reads that a transaction remembers, in order to repeat them before its first write.
  std::size_t recorded_bytes_max = std::size_t{1} << 20U;
  StreamObserver observer = {};
};

}  // namespace lockstep::node
