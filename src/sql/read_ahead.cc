#include "sql/read_ahead.h"

#include <algorithm>

namespace lockstep::sql {

Result<std::size_t> ReadAhead::read(env::File& file, std::uint64_t offset, std::span<char> into) {
  constexpr std::uint64_t kAheadMax = 128u << 10;
  in_row_ = (offset == next_ ? in_row_ : 0) + into.size();
  next_ = offset + into.size();
  if (offset < begin_ || next_ > begin_ + bytes_.size()) {
    // No more than was of use: at worst half is read in vain.
    const std::uint64_t ahead = std::min(in_row_, kAheadMax);
    if (ahead <= into.size()) return file.read(offset, into);
    begin_ = offset;
    bytes_.resize(ahead);
    auto got = file.read(offset, bytes_);
    bytes_.resize(got.value_or(0));
    if (!got) return got;
  }
  return bytes_.copy(into.data(), into.size(), offset - begin_);
}

void ReadAhead::forget() {
  bytes_.clear();
  in_row_ = 0;
}

}  // namespace lockstep::sql
