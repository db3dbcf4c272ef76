// Where the fields of a command's header stand, and its flags (format in command.h).
#pragma once

#include <cstddef>
#include <cstdint>

namespace lockstep::wire {

inline constexpr std::uint8_t kTransactionFlag = 1;
inline constexpr std::uint8_t kNoParseFlag = 2;
inline constexpr std::uint8_t kSettledFlag = 4;
inline constexpr std::uint8_t kForeignKeysFlag = 8;
inline constexpr std::uint8_t kLongSeedFlag = 16;
inline constexpr std::uint8_t kClusterFlag = 32;  // See cluster_stamp.h.
inline constexpr std::uint8_t kOwnCommitFlag = 64;
inline constexpr std::uint8_t kCheckVectorsFlag = 128;

inline constexpr std::size_t kVersionAt = 0;
inline constexpr std::size_t kKindAt = 1;
inline constexpr std::size_t kFlagsAt = 2;
inline constexpr std::size_t kStampAt = 4;
inline constexpr std::size_t kSeedAt = 12;
inline constexpr std::size_t kTimeoutAt = 20;
inline constexpr std::size_t kPagesAt = 28;
inline constexpr std::size_t kWritesAt = 32;
inline constexpr std::size_t kStatementsAt = 36;
inline constexpr std::size_t kHeaderSize = 40;
inline constexpr std::size_t kSeedTrailerSize = 8;
inline constexpr std::size_t kClusterTrailerSize = 16;
inline constexpr std::size_t kTrailersSize = kClusterTrailerSize + kSeedTrailerSize;

}  // namespace lockstep::wire
