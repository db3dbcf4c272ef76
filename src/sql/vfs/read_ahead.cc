#include "sql/vfs/read_ahead.h"

#include <algorithm>
#include <utility>

#include "base/instruments.h"

namespace lockstep::sql {

ReadAhead::Step ReadAhead::Run::add(std::uint64_t from, std::uint64_t to) {
  // A scan steps over free pages and those of other trees. Reading a few of them in vain costs less
  // than a system call.
  constexpr std::uint64_t kGapMax = 13u << 10;
  Step step = Step::within;
  if (from >= end && from - end <= kGapMax) {
    step = Step::forward;
    gap_begin = std::exchange(end, to);
    gap_end = from;
  } else if (to <= begin && begin - to <= kGapMax) {
    step = Step::backward;
    gap_begin = to;
    gap_end = std::exchange(begin, from);
  } else if (from >= gap_begin && to <= gap_end) {
    gap_begin = to;
  } else {
    return Step::outside;
  }
  bytes += to - from;
  return step;
}

// The overflow pages of a leaf's first row lie before the leaf, so a scan jumps to the leaf and
// comes back for them. After a short jump they fill the run's gap. A long jump is a detour, which
// replaces the run only if the next read continues it.
ReadAhead::Step ReadAhead::follow(std::uint64_t offset, std::uint64_t end) {
  // The rollback journal reads a page again when a scan changes it.
  if (std::exchange(last_begin_, offset) == offset) return Step::within;
  Step step = run_.add(offset, end);
  if (step == Step::outside && detour_.bytes > 0) {
    step = detour_.add(offset, end);
    if (step != Step::outside) run_ = detour_;
  }
  detour_ = step == Step::outside ? Run{.begin = offset, .end = end, .bytes = end - offset} : Run{};
  return step;
}

Result<std::size_t> ReadAhead::read(env::File& file, std::uint64_t offset, std::span<char> into,
                                    std::uint64_t limit) {
  constexpr Tunable<std::uint64_t> kAheadMax{"page_read_ahead_bytes", 128u << 10};
  if (into.empty()) return 0;
  const std::uint64_t end = offset + into.size();
  const Step step = follow(offset, end);
  credit_ = std::min(credit_, 2 * kAheadMax()) + 2 * into.size();
  if (offset < begin_ || end > begin_ + bytes_.size()) {
    const bool goes_back = step == Step::backward;
    // No more than was of use, and a multiple of the size of this read.
    const std::uint64_t room = goes_back ? kAheadMax() : limit - std::min(limit, offset);
    const std::uint64_t ahead =
        std::min({run_.bytes, kAheadMax(), room}) / into.size() * into.size();
    if ((!goes_back && step != Step::forward) || ahead <= into.size() || ahead > credit_) {
      credit_ -= into.size();
      return file.read(offset, into);
    }
    credit_ -= ahead;
    begin_ = goes_back ? end - std::min(end, ahead) : offset;
    bytes_.resize(goes_back ? end - begin_ : ahead);
    auto got = file.read(begin_, bytes_);
    bytes_.resize(got.value_or(0));
    if (!got) return got;
    if (begin_ + *got < offset) return 0;
  }
  return bytes_.copy(into.data(), into.size(), offset - begin_);
}

void ReadAhead::forget() {
  std::string().swap(bytes_);
  run_.bytes = 0;
  detour_ = {};
}

}  // namespace lockstep::sql
