#include "node/snapshot/log_lengths.h"

#include <algorithm>

namespace lockstep::node {

LogLengths::LogLengths(const std::vector<storage::LogStretch>& found, std::uint64_t grain)
    : grain_(grain) {
  for (const storage::LogStretch& stretch : found) {
    add({stretch.previous, found_bytes_});
    found_bytes_ += stretch.bytes;
  }
  end_ = found_bytes_;
}

void LogLengths::note(LogIndex index, std::uint64_t written) {
  end_ = found_bytes_ + written;
  if (marks_.empty() || end_ - marks_.back().at >= grain_) add({index, end_});
}

// What a conflict has taken out of the log counts still, as it does on the disk.
void LogLengths::add(Mark mark) {
  while (!marks_.empty() && marks_.back().index >= mark.index) marks_.pop_back();
  marks_.push_back(mark);
}

LogIndex LogLengths::behind_which(std::uint64_t bytes) const {
  const auto newer = std::ranges::partition_point(
      marks_, [&](const Mark& mark) { return end_ - mark.at >= bytes; });
  return newer == marks_.begin() ? LogIndex{} : std::prev(newer)->index;
}

void LogLengths::compacted(LogIndex index) {
  while (!marks_.empty() && marks_.front().index < index) marks_.pop_front();
}

}  // namespace lockstep::node
