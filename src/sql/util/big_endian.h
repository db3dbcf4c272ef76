// Numbers as SQLite's files have them.
#pragma once

#include <cstdint>

namespace lockstep::sql {

inline std::uint32_t big16(const char* at) {
  const auto* b = reinterpret_cast<const unsigned char*>(at);
  return (std::uint32_t{b[0]} << 8) | b[1];
}

inline std::uint32_t big32(const char* at) {
  const auto* b = reinterpret_cast<const unsigned char*>(at);
  return (std::uint32_t{b[0]} << 24) | (std::uint32_t{b[1]} << 16) | (std::uint32_t{b[2]} << 8) |
         b[3];
}

}  // namespace lockstep::sql
