// ReadAhead: a file that is read page after page, or backwards as SQLite checks a tree, takes one
// call of the disk for many. Its owner's lane only.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "env/disk.h"

namespace lockstep::sql {

class ReadAhead {
 public:
  // As env::File::read(), of one and the same file; it may fail for what lies beside those bytes.
  // Nothing is read ahead beyond the offset `limit`.
  Result<std::size_t> read(env::File& file, std::uint64_t offset, std::span<char> into,
                           std::uint64_t limit = UINT64_MAX);
  // Whether the last read has continued a long run.
  [[nodiscard]] bool is_scanning() const { return in_row_ >= std::uint64_t{32} << 10U; }
  // The file changes.
  void forget();

 private:
  std::uint64_t begin_ = 0;  // of what is held
  std::string bytes_;
  std::uint64_t last_begin_ = 0;  // of the last read
  std::uint64_t last_end_ = 0;
  std::uint64_t in_row_ = 0;  // bytes that were read one after another, up to there
};

}  // namespace lockstep::sql
