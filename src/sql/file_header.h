// The fields of a SQLite file's header that matter for a file from elsewhere ("Database File
// Format", 1.3). Big-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep::sql {

inline constexpr std::string_view kMagic{"SQLite format 3\0", 16};
inline constexpr std::size_t kHeaderBytes = 100;
inline constexpr std::size_t kPageBytesAt = 16;
inline constexpr std::size_t kJournalAt = 18;
inline constexpr std::size_t kReservedAt = 20;
inline constexpr std::size_t kEncodingAt = 56;
inline constexpr std::uint32_t kUtf8 = 1;  // 0 is that of an empty database

inline constexpr char kCutShort[] = "it is cut short: it does not end with a whole page";

}  // namespace lockstep::sql
