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
  noted_ = index;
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

std::uint64_t LogLengths::bytes_after(LogIndex index) const {
  const auto next = std::ranges::upper_bound(marks_, index, {}, &Mark::index);
  if (next == marks_.begin()) return marks_.empty() ? 0 : end_ - next->at;
  const Mark from = *std::prev(next);
  const Mark to = next != marks_.end() ? *next : Mark{noted_, end_};
  if (to.index <= index) return end_ - to.at;
  return end_ - to.at + ((to.at - from.at) * (to.index - index) / (to.index - from.index));
}

void LogLengths::compacted(LogIndex index) {
  while (marks_.size() > 1 && marks_[1].index <= index) marks_.pop_front();
}

}  // namespace lockstep::node
