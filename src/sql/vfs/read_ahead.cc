#include "sql/vfs/read_ahead.h"

#include <algorithm>

#include "base/instruments.h"

namespace lockstep::sql {

Result<std::size_t> ReadAhead::read(env::File& file, std::uint64_t offset, std::span<char> into,
                                    std::uint64_t limit) {
  constexpr Tunable<std::uint64_t> kAheadMax{"page_read_ahead_bytes", 128u << 10};
  // A scan steps over free pages and those of other trees. Reading a few of them in vain costs less
  // than a system call.
  constexpr std::uint64_t kGapMax = 13u << 10;
  if (into.empty()) return 0;
  const std::uint64_t end = offset + into.size();
  const bool goes_on = offset >= last_end_ && offset - last_end_ <= kGapMax;
  const bool goes_back = end == last_begin_;
  // The rollback journal reads a page again when a scan changes it.
  if (offset != last_begin_) in_row_ = (goes_back || goes_on ? in_row_ : 0) + into.size();
  last_begin_ = offset;
  last_end_ = end;
  if (offset < begin_ || end > begin_ + bytes_.size()) {
    // No more than was of use, and a multiple of the size of this read.
    const std::uint64_t room = goes_back ? kAheadMax() : limit - std::min(limit, offset);
    const std::uint64_t ahead = std::min({in_row_, kAheadMax(), room}) / into.size() * into.size();
    if (ahead <= into.size()) return file.read(offset, into);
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
  in_row_ = 0;
}

}  // namespace lockstep::sql
