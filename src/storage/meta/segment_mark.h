// SegmentMark: names one segment of one log. The vote file keeps that of the newest, for nothing in
// the others says that it was there, or how long; and no segment of another log has its salt.
#pragma once

#include <cstdint>

namespace lockstep::storage {

struct SegmentMark {
  std::uint64_t sequence = 0;  // 0: none
  std::uint64_t salt = 0;
  std::uint64_t file_bytes = 0;  // that it was made with; 0: not known
  friend bool operator==(const SegmentMark&, const SegmentMark&) = default;
};

}  // namespace lockstep::storage
