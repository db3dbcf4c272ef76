// ReadAhead serves a scan of a file, forwards or backwards, with one call of the disk for many
// reads. Whatever the order of the reads, it fetches at most twice the bytes that were asked for.
// Its owner's worker only.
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
  [[nodiscard]] bool is_scanning() const {
    return detour_.bytes == 0 && run_.bytes >= std::uint64_t{32} << 10U;
  }
  // The file changes.
  void forget();

 private:
  enum class Step : std::uint8_t { outside, forward, backward, within };
  // Reads that cover [begin, end) of the file, apart from small gaps.
  struct Run {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    std::uint64_t gap_begin = 0;  // What is still unread of the latest gap.
    std::uint64_t gap_end = 0;
    std::uint64_t bytes = 0;  // The sum of its reads.

    // Adds the read of [from, to), unless that is `outside`.
    Step add(std::uint64_t from, std::uint64_t to);
  };

  Step follow(std::uint64_t offset, std::uint64_t end);

  std::uint64_t begin_ = 0;  // of what is held
  std::string bytes_;
  std::uint64_t last_begin_ = UINT64_MAX;  // of the last read
  Run run_;
  Run detour_;                // The last read, if it was outside `run_`.
  std::uint64_t credit_ = 0;  // The bytes that may still be fetched.
};

}  // namespace lockstep::sql
