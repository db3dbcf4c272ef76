// WalSum: the running checksum of a write-ahead file, over its header and frames (SQLite, "WAL-mode
// file format", 1.3).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "sql/util/big_endian.h"

namespace lockstep::sql {

// The first word of the file. Its lowest bit says that the checksum reads words as big-endian.
inline constexpr std::uint32_t kWalMagic = 0x377f0682;

class WalSum {
 public:
  explicit WalSum(bool big_endian, std::array<std::uint32_t, 2> words = {})
      : big_endian_(big_endian), first_(words[0]), second_(words[1]) {}
  [[nodiscard]] std::array<std::uint32_t, 2> words() const { return {first_, second_}; }
  // Precondition: `size` is a multiple of 8.
  void add(const char* bytes, std::size_t size) {
    big_endian_ ? add_words<big32>(bytes, size) : add_words<little32>(bytes, size);
  }
  // Stored sums are big-endian always.
  [[nodiscard]] bool matches(const char* at) const {
    return first_ == big32(at) && second_ == big32(at + 4);
  }

 private:
  static std::uint32_t little32(const char* at) {
    const auto* b = reinterpret_cast<const unsigned char*>(at);
    return (std::uint32_t{b[3]} << 24) | (std::uint32_t{b[2]} << 16) | (std::uint32_t{b[1]} << 8) |
           b[0];
  }

  template <auto word>
  void add_words(const char* bytes, std::size_t size) {
    // In registers: for all that the compiler knows, the members might be among the bytes.
    std::uint32_t first = first_;
    std::uint32_t second = second_;
    for (std::size_t i = 0; i < size; i += 8) {
      first += word(bytes + i) + second;
      second += word(bytes + i + 4) + first;
    }
    first_ = first;
    second_ = second;
  }

  bool big_endian_;
  std::uint32_t first_ = 0;
  std::uint32_t second_ = 0;
};

}  // namespace lockstep::sql
