#include "node/common/apply_times.h"

#include <algorithm>

#include "base/bugs.h"

namespace lockstep::node {

void ApplyTimes::note(LogIndex index, WallTime now, std::uint64_t slack_ms) {
  Block* block = blocks_.empty() ? nullptr : &blocks_.back();
  if (block != nullptr && index <= block->last()) return;
  if (block == nullptr || block->slack_ms < slack_ms || block->slack_ms > 2 * slack_ms) {
    blocks_.push_back({index, now, slack_ms + (slack_ms / 2), {{0, 0}}});
    return;
  }
  const std::int64_t elapsed = now.unix_ms - block->time.unix_ms;
  if (elapsed < 0 || elapsed > UINT16_MAX || index - block->index > UINT16_MAX) {
    block->marks.shrink_to_fit();
    blocks_.push_back({index, now, block->slack_ms, {{0, 0}}});
    return;
  }
  if (block->marks.back().time_ms == elapsed) block->marks.pop_back();
  block->marks.push_back(
      {static_cast<std::uint16_t>(index - block->index), static_cast<std::uint16_t>(elapsed)});
}

void ApplyTimes::forget_through(LogIndex index) {
  while (!blocks_.empty() && blocks_.front().last() <= index) blocks_.pop_front();
}

const ApplyTimes::Block* ApplyTimes::block_of(LogIndex index) const {
  const auto block = std::ranges::lower_bound(blocks_, index, {}, &Block::last);
  return block == blocks_.end() ? nullptr : &*block;
}

WallTime ApplyTimes::of(LogIndex index, WallTime now) const {
  const Block* block = block_of(index);
  if (block == nullptr) return now;
  const auto mark = std::ranges::partition_point(
      block->marks, [&](const Mark& each) { return block->index + each.index < index; });
  return {block->time.unix_ms + mark->time_ms};
}

ApplyTimes::Span ApplyTimes::span(LogIndex first, LogIndex end, WallTime now,
                                  std::optional<WallTime> previous) const {
  Span span;
  for (LogIndex index = first; index < end; index = index.next()) {
    const Block* block = block_of(index);
    const std::uint64_t slack_ms = block != nullptr ? block->slack_ms : 0;
    const WallTime time = of(index, now);
    const bool goes_back = previous && time < *previous && !LOCKSTEP_BUG(archive_hides_clock_step);
    if (index > first && (slack_ms != span.slack_ms || goes_back)) break;
    span.slack_ms = slack_ms;
    span.times.push_back(time);
    if (goes_back) break;
    previous = time;
  }
  return span;
}

}  // namespace lockstep::node
