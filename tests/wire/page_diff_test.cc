// Page diffs: round trips, sizes, golden bytes and malformed input.
#include "wire/page_diff.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/rng.h"

namespace lockstep::wire {
namespace THIS_FILE {

using namespace std::string_literals;

std::string diff_of(const Page& before, const Page& after) {
  std::string diff;
  append_diff(before, after, diff);
  return diff;
}

Page filled_with(char byte) {
  Page page;
  page.fill(byte);
  return page;
}

// Overwrites, zeroes or moves short and long stretches at any alignment, as SQLite does.
void scribble(Page& page, Rng& rng) {
  for (std::uint64_t edits = rng.below(rng.chance(1, 4) ? 200 : 6); edits > 0; --edits) {
    const std::size_t length = rng.between(1, rng.chance(1, 5) ? kPageSize : 40);
    char* const to = page.data() + rng.below(kPageSize - length + 1);
    const std::uint64_t kind = rng.below(3);
    if (kind == 0) std::fill_n(to, length, '\0');
    if (kind == 1) std::generate_n(to, length, [&] { return static_cast<char>(rng.next()); });
    if (kind == 2)
      std::string(page.data() + rng.below(kPageSize - length + 1), length).copy(to, length);
  }
}

TEST(PageDiffs, turn_the_old_page_into_the_new_one) {
  Rng rng(1);
  Page page{};
  for (int i = 0; i < 2000; ++i) {
    Page before = page;
    scribble(page, rng);
    const std::string diff = diff_of(before, page);
    ASSERT_EQ(diff.empty(), before == page) << i;
    ASSERT_LT(diff.size(), 2 * kPageSize) << i;
    ASSERT_TRUE(apply_diff(diff, before)) << i;
    ASSERT_TRUE(before == page) << i;
  }
}

TEST(PageDiffs, carry_a_change_of_any_single_byte_in_a_few_bytes) {
  for (std::size_t at = 0; at < kPageSize; ++at) {
    Page before = filled_with('a');
    Page after = before;
    after.at(at) = 'b';
    const std::string diff = diff_of(before, after);
    ASSERT_LE(diff.size(), 12U) << at;
    ASSERT_TRUE(apply_diff(diff, before) && before == after) << at;
  }
}

TEST(PageDiffs, are_shorter_than_two_pages_however_the_changes_are_spaced) {
  for (std::size_t spacing = 1; spacing <= 64; ++spacing) {
    Page after{};
    for (std::size_t at = 0; at < kPageSize; at += spacing) after.at(at) = 'b';
    EXPECT_LT(diff_of({}, after).size(), 2 * kPageSize) << spacing;
    EXPECT_LT(diff_of(filled_with('a'), after).size(), 2 * kPageSize) << spacing;
  }
}

TEST(PageDiffs, erase_a_page_in_four_bytes) {
  EXPECT_EQ(diff_of(filled_with('a'), {}), "\x00\x00\x00\x90"s);
}

TEST(PageDiffs, golden_bytes) {
  Page page = filled_with('.');
  ASSERT_TRUE(apply_diff("\x01\x00\x03\x00xyz\x05\x00\x02\x80\xff\x0f\x01\x00!"s, page));
  EXPECT_EQ(std::string(page.data(), 8), ".xyz.\0\0."s);
  EXPECT_EQ(page.back(), '!');
  EXPECT_EQ(std::ranges::count(page, '.'), kPageSize - 6);
}

TEST(PageDiffs, that_are_malformed_are_refused) {
  for (const std::string& diff : {
           "\x00\x00\x01"s,                      // A short range header.
           "\x00\x00\x02\x00x"s,                 // Too few bytes.
           "\x00\x00\x00\x00"s,                  // An empty range.
           "\x00\x00\x00\x80"s,                  // An empty range of zeros.
           "\xff\x0f\x02\x00xy"s,                // Beyond the page.
           "\x01\x00\x00\x90"s,                  // Zeros beyond the page.
           "\xff\xff\xff\xff"s,                  // Far beyond the page.
           "\x00\x00\x02\x80\x01\x00\x01\x80"s,  // Overlapping ranges.
           "\x08\x00\x01\x80\x00\x00\x01\x80"s,  // Descending ranges.
       }) {
    Page page{};
    EXPECT_FALSE(apply_diff(diff, page)) << testing::PrintToString(diff);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
