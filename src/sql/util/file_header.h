// The fields of a SQLite file's header that matter for a file from elsewhere ("Database File
// Format", 1.3). Big-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sql/util/big_endian.h"

namespace lockstep::sql {

inline constexpr std::string_view kMagic{"SQLite format 3\0", 16};
inline constexpr std::size_t kHeaderBytes = 100;
inline constexpr std::size_t kPageBytesAt = 16;
inline constexpr std::size_t kJournalAt = 18;
inline constexpr std::size_t kReservedAt = 20;
inline constexpr std::size_t kPagesAt = 28;
inline constexpr std::size_t kFreePagesAt = 36;
inline constexpr std::size_t kSchemaCookieAt = 40;
inline constexpr std::size_t kEncodingAt = 56;
inline constexpr std::size_t kSqliteVersionAt = 96;
inline constexpr std::uint32_t kUtf8 = 1;  // 0 is that of an empty database

inline constexpr char kCutShort[] =
    "it is truncated: its size is not a multiple of its page size. Copy or download it again";

inline constexpr std::uint32_t kPageBytesMin = 512;
// What the header says, of which `file` has all; it may be nonsense.
inline std::uint32_t page_bytes_of(std::string_view file) {
  const std::uint32_t said = big16(file.data() + kPageBytesAt);
  return said == 1 ? 65'536 : said;
}

struct FileSize {
  std::uint64_t bytes = 0;
  std::uint32_t page_bytes = 0;
};

}  // namespace lockstep::sql
