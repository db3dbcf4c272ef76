// When a change counts as large. `lockstep restore --events` lists such transactions, and the
// executor gives each such request a commit of its own, so that it can be undone alone.
#pragma once

#include <cstdint>

namespace lockstep::sql {

inline constexpr std::uint64_t kLargeChangeBytes = 1U << 20U;  // Of changed pages.
inline constexpr std::uint64_t kLargeChangeRows =
    1000;  // Inserted into one table, or lost from it.
// Below these numbers of rows, changing all or most of a table is ordinary.
inline constexpr std::uint64_t kAllRowsMin = 3;
inline constexpr std::uint64_t kMostRowsMin = 10;

// Whether it is a large change to delete or update `rows` of a table that had `rows_before`.
constexpr bool is_mass_change(std::uint64_t rows, std::uint64_t rows_before,
                              std::uint64_t rows_min = kLargeChangeRows) {
  return rows >= rows_min || (rows >= kAllRowsMin && rows >= rows_before) ||
         (rows >= kMostRowsMin && 2 * rows >= rows_before);
}

}  // namespace lockstep::sql
