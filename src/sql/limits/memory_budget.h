// MemoryBudget: what the clients of one process may make it hold, all together (-max-memory). Three
// draw on it: connections, for requests and answers; heavy reads (sql/limits/read_share.h); and the
// writes that are being executed (sql/limits/write_share.h).
#pragma once

#include <cstdint>

#include "sql/util/vfs_locks.h"

namespace lockstep::sql {

class MemoryBudget {
 public:
  // What is too little to be counted, in bytes. The simulator has less.
  struct Grain {
    std::uint64_t step_bytes = 1u << 20;    // of anybody
    std::uint64_t light_bytes = 16u << 20;  // of a read that has a lane; enough to sort, too
  };

  explicit MemoryBudget(std::uint64_t bytes) : bytes_(bytes) {}
  MemoryBudget(std::uint64_t bytes, Grain grain) : bytes_(bytes), grain_(grain) {}

  [[nodiscard]] const Grain& grain() const { return grain_; }

  // Connections hold so many bytes from now on. Turns.
  void connections_hold(std::uint64_t bytes) {
    connections_.store(bytes, std::memory_order_relaxed);
  }
  // So many they may hold: what reads leave, and whatever those have, a quarter beside the `pieces`
  // of long answers, in bytes. Any lane.
  [[nodiscard]] std::uint64_t left_for_connections(std::uint64_t pieces = 0) const;
  // Likewise where another request is to be let in: beside the writes, too. No answer is cut for
  // those, which are soon over.
  [[nodiscard]] std::uint64_t left_for_requests(std::uint64_t pieces = 0) const;
  // The writes that are being executed hold so many bytes from now on. Executor's lane.
  void writes_hold(std::uint64_t bytes) { writes_ = bytes; }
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
  // Nobody holds anything.
  [[nodiscard]] bool is_unused() const;

 private:
  [[nodiscard]] std::uint64_t kept_from_reads() const;
  [[nodiscard]] std::uint64_t left_beside(std::uint64_t taken, std::uint64_t pieces) const;

  const std::uint64_t bytes_;
  const Grain grain_{};
  SharedWord<std::uint64_t> connections_ = 0;
  SharedWord<std::uint64_t> reads_ = 0;
  SharedWord<std::uint64_t> writes_ = 0;
  SharedWord<bool> has_overdrawer_ = false;
};

}  // namespace lockstep::sql
