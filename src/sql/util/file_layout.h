// Names and record sizes of the database file and its WAL.
#pragma once

#include <cstdint>

namespace lockstep::sql {

// The names of a database's two files.
inline constexpr char kMainName[] = "db.sqlite";
inline constexpr char kWalName[] = "db.sqlite-wal";

inline constexpr std::uint64_t kWalHeaderBytes = 32;
inline constexpr std::uint64_t kWalFrameHeaderBytes = 24;
inline constexpr std::uint32_t kPageBytes = 4096;
inline constexpr std::uint64_t kFrameBytes = kWalFrameHeaderBytes + kPageBytes;

}  // namespace lockstep::sql
