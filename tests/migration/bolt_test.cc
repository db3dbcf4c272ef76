// Whatever a bbolt file says of its pages, reading it ends, within it.
#include "migration/bolt.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "migration/rqlite_log.h"
#include "tests/migration/support.h"

namespace lockstep::migration::test {
namespace THIS_FILE {

// How many entries can be read, and whether that was all.
std::pair<int, bool> entries_in(const std::string& bytes, std::uint64_t from = 1) {
  MemorySource source;
  source.files["raft.db"] = bytes;
  const auto log = RqliteLog::open(std::move(*source.open("raft.db")));
  if (!log) return {0, false};
  int found = 0;
  const Status read = log->each(LogIndex{from}, [&](const Record&) -> Result<bool> {
    ++found;
    return true;
  });
  if (!read) {
    EXPECT_EQ(read.error().code, Errc::corrupt);
  }
  return {found, read.has_value()};
}

TEST(Bolt, finds_entries_by_their_index) {
  const std::string file = sample("v10").files["raft.db"];
  EXPECT_EQ(entries_in(file, 22), (std::pair{72, true}));
  EXPECT_EQ(entries_in(file, 90), (std::pair{4, true}));
  EXPECT_EQ(entries_in(file, 94), (std::pair{0, true}));
  EXPECT_EQ(entries_in(file, 5), (std::pair{0, false}));
}

TEST(Bolt, the_newer_of_two_headers_counts_and_one_is_enough) {
  std::string file = sample("v10").files["raft.db"];
  const auto all = entries_in(file, 80);
  file[20] ^= 1;  // The older one, which says how long a page is, too.
  EXPECT_EQ(entries_in(file, 80), all);
  file[4096 + 20] ^= 1;
  EXPECT_EQ(entries_in(file, 80), (std::pair{0, false}));
}

// A write that went astray.
TEST(Bolt, a_page_in_the_place_of_another_one_is_damage) {
  constexpr std::size_t kPageBytes = 4096;
  const std::string good = sample("v10").files["raft.db"];
  const auto all = entries_in(good, 84);
  ASSERT_EQ(all, (std::pair{10, true}));
  int found_out = 0;
  for (std::size_t from = 2; from < 14; ++from)
    for (std::size_t to = 2; to < 14; ++to) {
      std::string bad = good;
      bad.replace(to * kPageBytes, kPageBytes, good, from * kPageBytes, kPageBytes);
      const auto read = entries_in(bad, 84);
      if (read.second) {
        EXPECT_EQ(read, all) << from << " over " << to;
      }
      found_out += read.second ? 0 : 1;
    }
  EXPECT_GT(found_out, 0);
  std::string older = good;
  older.replace(kPageBytes, kPageBytes, good, 0, kPageBytes);
  EXPECT_EQ(entries_in(older, 84), (std::pair{0, false}));
}

TEST(Bolt, a_file_without_the_log_is_damaged) {
  std::string file = bolt_file({});
  EXPECT_EQ(entries_in(file), (std::pair{0, true}));
  file.replace(file.find("logs"), 4, "lost");
  EXPECT_EQ(entries_in(file), (std::pair{0, false}));
}

TEST(Bolt, entries_behind_the_number_of_them_are_damage) {
  std::string file = bolt_file({{.index = 1, .data = "a"}, {.index = 2, .data = "b"}});
  EXPECT_EQ(entries_in(file), (std::pair{2, true}));
  file[3 * 4096 + 10] = 1;
  EXPECT_EQ(entries_in(file), (std::pair{0, false}));
  // Of several pages none is empty.
  const std::string larger = sample("v10").files["raft.db"];
  for (std::size_t page = 2; page < 14; ++page) {
    std::string emptied = larger;
    emptied.replace(page * 4096 + 10, 2, 2, '\0');
    const auto read = entries_in(emptied, 84);
    EXPECT_TRUE(!read.second || read.first == 10) << page;
  }
}

// In a file with holes they cost nothing, and reading them all the memory.
TEST(Bolt, a_page_has_no_more_pages_than_it_needs) {
  const std::string large(10'000, 'x');
  std::string file = bolt_file({{.index = 1, .data = large}, {.index = 2, .data = large}});
  EXPECT_EQ(entries_in(file), (std::pair{2, true}));
  file[2 * 4096 + 12] = 1;
  EXPECT_EQ(entries_in(file), (std::pair{0, false}));
}

TEST(Bolt, damage_anywhere_is_an_error_or_harmless) {
  const std::string good = sample("v10").files["raft.db"];
  Rng rng(1);
  for (int round = 0; round < 3000; ++round) {
    std::string bad = good;
    for (int flips = 0; flips < 4; ++flips) {
      const std::size_t page = rng.below(14) * 4096;
      const std::size_t at = page + rng.below(round % 2 == 0 ? 64 : 4096);
      bad[at] = static_cast<char>(rng.below(256));
    }
    if (round % 5 == 0) bad.resize(rng.below(bad.size()));
    EXPECT_LE(entries_in(bad, 22).first, 72);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::migration::test
