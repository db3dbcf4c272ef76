// MemoryBudget: what the clients of one process may make it hold, all together (-max-memory). Two
// draw on it: connections, for requests and answers, and heavy reads (sql/read_share.h).
#pragma once

#include <cstdint>

#include "sql/vfs_locks.h"

namespace lockstep::sql {

class MemoryBudget {
 public:
  explicit MemoryBudget(std::uint64_t bytes) : bytes_(bytes) {}

  // Connections hold so many bytes from now on. Turns.
  void connections_hold(std::uint64_t bytes) {
    connections_.store(bytes, std::memory_order_relaxed);
  }
  // So many they may hold: what reads leave, and a quarter whatever those have. Any lane.
  [[nodiscard]] std::uint64_t left_for_connections() const;
  // A read that has `before` bytes wants `after` instead. False: they do not fit. The only heavy
  // one gets them, too: it might never run otherwise, if only for its own request. Any lane.
  bool grow_read(std::uint64_t before, std::uint64_t after);
  void end_read(std::uint64_t bytes) { reads_ -= bytes; }

 private:
  const std::uint64_t bytes_;
  SharedWord<std::uint64_t> connections_ = 0;
  SharedWord<std::uint64_t> reads_ = 0;
};

}  // namespace lockstep::sql
