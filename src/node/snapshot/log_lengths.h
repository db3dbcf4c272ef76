// LogLengths: from which index on the log is how long, roughly. A few large entries may take as
// much as the database they went into: a slow follower is then served sooner with an image.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "storage/log/raft_log.h"

namespace lockstep::node {

class LogLengths {
 public:
  // `found`: of the log as the node opened it. `grain`: more precisely, in bytes, nobody asks.
  LogLengths(const std::vector<storage::LogStretch>& found, std::uint64_t grain);

  // This run of the node has added `written` bytes to the log, all up to `index` among them.
  void note(LogIndex index, std::uint64_t written);
  // The newest index that is known to have `bytes` of the log behind it; {0}: none.
  [[nodiscard]] LogIndex behind_which(std::uint64_t bytes) const;
  // Estimates the bytes of the entries after `index`.
  [[nodiscard]] std::uint64_t bytes_after(LogIndex index) const;
  // The log no longer has the entries up to `index`.
  void compacted(LogIndex index);

 private:
  struct Mark {
    LogIndex index;
    std::uint64_t at = 0;  // about so many bytes stand before the entries above it
  };
  void add(Mark mark);

  const std::uint64_t grain_;
  std::uint64_t found_bytes_ = 0;
  std::uint64_t end_ = 0;
  LogIndex noted_;
  std::deque<Mark> marks_;  // ascending in both
};

}  // namespace lockstep::node
