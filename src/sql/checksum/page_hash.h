// The hash of a database is the sum, modulo 2^64, of the hashes of its pages. It covers every byte,
// and a transaction updates it at the cost of the pages that it changes.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "sql/util/file_layout.h"
#include "wire/page_diff.h"

namespace lockstep::sql {

using wire::Page;
static_assert(wire::kPageSize == kPageBytes);

// SQLite reserves the page at 1 GiB for file locks. It is never written or hashed.
inline constexpr std::uint32_t kLockPage = (1U << 30U) / kPageBytes + 1;

inline std::string_view bytes_of(const Page& page) {
  return {page.data(), page.size()};
}

inline std::uint64_t page_hash(std::uint32_t number, const Page& page) {
  return hash64(bytes_of(page), number);
}

// The size and the hash of a database.
struct PageDigest {
  std::uint32_t pages = 0;
  std::uint64_t hash = 0;
};

}  // namespace lockstep::sql
