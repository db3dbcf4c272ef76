// Page entries: golden bytes, round trips and strictness.
#include "wire/page_entry.h"

#include <gtest/gtest.h>

#include "base/rng.h"

namespace lockstep::wire {
namespace THIS_FILE {

using namespace std::string_literals;

constexpr PageEntryHeader kHeader{.begins = true,
                                  .commits = true,
                                  .pages = 0x0103,
                                  .hash_before = 0x1122334455667788,
                                  .hash_after = 5,
                                  .last_insert_id = -2,
                                  .rows_affected = 7};
constexpr std::size_t kHeaderBytes = 42;

std::string golden() {
  return "\x01\x03"                          // Version and flags.
         "\x03\x01\0\0"                      // Pages.
         "\x88\x77\x66\x55\x44\x33\x22\x11"  // Hash before.
         "\x05\0\0\0\0\0\0\0"                // Hash after.
         "\xfe\xff\xff\xff\xff\xff\xff\xff"  // last_insert_rowid()
         "\x07\0\0\0\0\0\0\0"                // changes()
         "\0\0\0\0"                          // Row events.
         "\x02\0\0\0\x05\0\x10\0\x01\0x"     // Page 2: one byte at offset 16.
         "\x03\x01\0\0\0\0"s;                // Page 259: an empty diff.
}

std::string encoded(const PageEntryHeader& header, const std::vector<std::uint32_t>& pages) {
  PageEntryWriter writer;
  for (const std::uint32_t page : pages) writer.add(page, "");
  return writer.finish(header);
}

TEST(PageEntries, golden_bytes) {
  PageEntryWriter writer;
  writer.add(2, "\x10\0\x01\0x"s);
  writer.add(259, "");
  EXPECT_EQ(writer.diffs(), 2U);
  EXPECT_EQ(writer.bytes(), golden().size());
  EXPECT_EQ(writer.finish(kHeader), golden());
}

TEST(PageEntries, round_trip) {
  Rng rng(1);
  for (int i = 0; i < 300; ++i) {
    std::vector<std::pair<std::uint32_t, std::string>> changes(rng.below(6));
    PageEntryWriter writer;
    std::uint32_t last = 0;
    for (auto& [page, diff] : changes) {
      page = last += static_cast<std::uint32_t>(rng.between(1, 1U << 28U));
      diff.assign(rng.below(2 * kPageSize), static_cast<char>(rng.next()));
      writer.add(page, diff);
    }
    PageEntryHeader header{.begins = rng.chance(1, 2),
                           .commits = rng.chance(1, 2),
                           .pages = std::max(last, 1U),
                           .hash_before = rng.next(),
                           .hash_after = rng.next(),
                           .last_insert_id = static_cast<std::int64_t>(rng.next()),
                           .rows_affected = static_cast<std::int64_t>(rng.next())};
    header.from_scratch = header.begins && rng.chance(1, 2);
    std::string bytes = writer.finish(header);
    const PageEntry decoded = decode_page_entry(bytes).value();
    ASSERT_EQ(decoded.header, header);
    std::vector<std::pair<std::uint32_t, std::string>> found;
    for (const auto& [page, diff] : decoded.changes) found.emplace_back(page, diff);
    ASSERT_EQ(found, changes);
    clear_commit_flag(bytes);
    header.commits = false;
    ASSERT_EQ(decode_page_entry(bytes).value().header, header);
  }
}

// The applier finds an entry that is cut between two diffs, by its hash.
TEST(PageEntries, that_are_cut_or_extended_are_refused) {
  const std::string bytes = golden();
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const bool is_between_diffs = size == kHeaderBytes || size == kHeaderBytes + 11;
    EXPECT_EQ(decode_page_entry(bytes.substr(0, size)).has_value(), is_between_diffs) << size;
  }
  EXPECT_EQ(decode_page_entry(bytes + '\0').error().code, Errc::corrupt);
}

TEST(PageEntries, with_an_unknown_version_or_flag_are_refused) {
  EXPECT_FALSE(decode_page_entry(golden().replace(0, 1, "\xff")));
  EXPECT_FALSE(decode_page_entry(golden().replace(1, 1, "\x83")));
}

TEST(PageEntries, that_no_executor_makes_are_refused) {
  EXPECT_TRUE(decode_page_entry(encoded(kHeader, {1, 259})));
  EXPECT_FALSE(decode_page_entry(encoded(kHeader, {0})));
  EXPECT_FALSE(decode_page_entry(encoded(kHeader, {260})));
  EXPECT_FALSE(decode_page_entry(encoded(kHeader, {2, 2})));
  EXPECT_FALSE(decode_page_entry(encoded(kHeader, {3, 2})));
  EXPECT_FALSE(decode_page_entry(encoded({.begins = true, .pages = 0}, {})));
  EXPECT_FALSE(decode_page_entry(encoded({.from_scratch = true, .pages = 1}, {})));
}

TEST(PageEntries, have_a_bounded_number_of_diffs) {
  std::vector<std::uint32_t> pages;
  while (pages.size() < kEntryDiffsMax)
    pages.push_back(static_cast<std::uint32_t>(pages.size() + 1));
  const std::string most = encoded({.pages = 0x10000}, pages);
  EXPECT_TRUE(decode_page_entry(most));
  EXPECT_FALSE(decode_page_entry(most + "\0\0\x01\0\0\0"s));
}

TEST(PageEntries, row_events_are_skipped) {
  const std::string bytes = golden().replace(kHeaderBytes - 4, 4, "\x03\0\0\0xyz"s);
  const PageEntry decoded = decode_page_entry(bytes).value();
  EXPECT_EQ(decoded.header, kHeader);
  ASSERT_EQ(decoded.changes.size(), 2U);
  EXPECT_EQ(decoded.changes[0].diff, "\x10\0\x01\0x"s);
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
