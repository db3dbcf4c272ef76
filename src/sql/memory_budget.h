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
  // So many they may hold: what reads leave, and whatever those have, a quarter beside the `pieces`
  // of long answers, in bytes. Any lane.
  [[nodiscard]] std::uint64_t left_for_connections(std::uint64_t pieces = 0) const;
  // A read that has `before` bytes wants `after` instead. False: they do not fit. The only heavy
  // one gets them, too: it might never run otherwise, if only for its own request. Any lane.
  bool grow_read(std::uint64_t before, std::uint64_t after);
  void end_read(std::uint64_t bytes) { reads_ -= bytes; }
  // Reads that all have some and wait for more would wait for ever. So one at a time may overdraw:
  // it gets what it wants, whether that fits or not. False: another one does. Any lane.
  bool begin_overdraft();
  void overdraw(std::uint64_t bytes) { reads_ += bytes; }
  void end_overdraft() { has_overdrawer_ = false; }
  [[nodiscard]] bool is_overdrawn() const;

 private:
  [[nodiscard]] std::uint64_t kept_for_connections() const;

  const std::uint64_t bytes_;
  SharedWord<std::uint64_t> connections_ = 0;
  SharedWord<std::uint64_t> reads_ = 0;
  SharedWord<bool> has_overdrawer_ = false;
};

}  // namespace lockstep::sql
