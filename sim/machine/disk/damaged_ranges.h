// DamagedRanges records which bytes of a simulated file a fault has changed, until they are
// overwritten.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::sim {

class DamagedRanges {
 public:
  struct Range {
    std::uint64_t begin;
    std::uint64_t end;
    bool is_certain;  // The bytes are known to differ from those that were written.
  };

  // A second fault in the same place may undo the first, so neither is certain then.
  void add(Range range) {
    range.is_certain = range.is_certain && !overlaps(range.begin, range.end);
    remove(range.begin, range.end);
    ranges_.push_back(range);
  }

  void remove(std::uint64_t begin, std::uint64_t end) {
    if (!overlaps(begin, end)) return;
    for (const Range& each : std::exchange(ranges_, {})) {
      if (each.begin < begin)
        ranges_.push_back({each.begin, std::min(each.end, begin), each.is_certain});
      if (each.end > end) ranges_.push_back({std::max(each.begin, end), each.end, each.is_certain});
    }
  }

  [[nodiscard]] bool overlaps(std::uint64_t begin, std::uint64_t end) const {
    return std::ranges::any_of(
        ranges_, [&](const Range& each) { return each.begin < end && begin < each.end; });
  }
  [[nodiscard]] const std::vector<Range>& all() const { return ranges_; }

 private:
  std::vector<Range> ranges_;
};

}  // namespace lockstep::sim
