// The counts for files that SQLite has written are tested in tests/e2e/programs/shell_outcome_test.
#include "base/sqlite_tables.h"

#include <gtest/gtest.h>

#include <string>

#include "base/rng.h"

namespace lockstep {
namespace THIS_FILE {

using namespace std::string_literals;

std::optional<std::uint64_t> tables_in(const std::string& file) {
  return count_sqlite_tables([&](std::uint64_t offset, std::span<char> bytes) {
    return offset <= file.size() && file.copy(bytes.data(), bytes.size(), offset) == bytes.size();
  });
}

// Page 1 is an interior page without cells. Its child has a row that begins ('table', 't').
std::string two_pages() {
  std::string file(1024, '\0');
  file.replace(16, 2, "\2\0"s);
  file.replace(100, 12, "\5\0\0\0\0\0\0\0\0\0\0\2"s);
  file.replace(512, 10, "\15\0\0\0\1\0\0\0\0\x20"s);
  file.replace(512 + 32, 11, "\11\1\3\27\17tablet");
  return file;
}

TEST(SqliteTables, a_cycle_or_a_missing_page_gives_no_count) {
  std::string file = two_pages();
  EXPECT_EQ(tables_in(file), 1U);
  EXPECT_EQ(tables_in(file.substr(0, 1000)), std::nullopt);
  file[111] = 1;
  EXPECT_EQ(tables_in(file), std::nullopt);
}

TEST(SqliteTables, damage_never_counts_more_tables_than_a_page_has_cells) {
  Rng rng(1);
  for (int round = 0; round < 5000; ++round) {
    std::string file = two_pages();
    for (const std::size_t area : {100U, 512U, 544U}) {
      const std::size_t at = area + rng.below(12);
      if (rng.chance(1, 2)) file[at] = static_cast<char>(rng.below(256));
    }
    EXPECT_LE(tables_in(file).value_or(0), 512U);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep
