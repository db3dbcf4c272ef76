// The difference between two versions of a database page, as byte ranges.
//
// Format: a sequence of ranges in ascending order that do not overlap. Each is a u16 offset and a
// u16 length, little-endian, followed by the new bytes. If the highest bit of the length is set,
// the range becomes zeros and no bytes follow. An empty diff changes nothing.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep::wire {

inline constexpr std::size_t kPageSize = 4096;
using Page = std::array<char, kPageSize>;

// Appends the diff that turns `before` into `after`. It is shorter than two pages.
void append_diff(const Page& before, const Page& after, std::string& out);

// Returns false if the diff is malformed; `page` may then be partly changed.
[[nodiscard]] bool apply_diff(std::string_view diff, Page& page);

}  // namespace lockstep::wire
