// ApplyTimes remembers when this node applied each entry of its log, since entries carry no time,
// and how much earlier the entry may have been committed. It needs 4 bytes for each millisecond in
// which entries were applied.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::node {

class ApplyTimes {
 public:
  // Consecutive entries that were each committed at most `slack_ms` before their time.
  struct Span {
    std::vector<WallTime> times;
    std::uint64_t slack_ms = 0;
  };

  // The entries after those noted before, up to `index`, were applied at `now`. A slack other than
  // 0 is rounded up by at most a factor of two, so that many entries share it.
  void note(LogIndex index, WallTime now, std::uint64_t slack_ms);
  void forget_through(LogIndex index);
  // Returns `now` if no entry from `index` on was noted.
  [[nodiscard]] WallTime of(LogIndex index, WallTime now) const;
  // Returns the entries from `first` to `end`, or up to the first one with another slack.
  // `previous` is the time of the entry before `first`. Where the time goes back, the entries on
  // both sides of the step each end a span: the times 5, 9, 2, 7 give [5, 9], [2] and [7].
  [[nodiscard]] Span span(LogIndex first, LogIndex end, WallTime now,
                          std::optional<WallTime> previous) const;

 private:
  // Both are offsets from the start of the block.
  struct Mark {
    std::uint16_t index;
    std::uint16_t time_ms;
  };
  struct Block {
    LogIndex index;
    WallTime time;
    std::uint64_t slack_ms;
    std::vector<Mark> marks;  // Never empty.
    [[nodiscard]] LogIndex last() const { return index + marks.back().index; }
  };
  // Returns null if no entry from `index` on was noted.
  [[nodiscard]] const Block* block_of(LogIndex index) const;

  std::deque<Block> blocks_;
};

}  // namespace lockstep::node
