#include "storage/log/commit_mark.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep::storage {
namespace THIS_FILE {

using namespace std::string_literals;

CommitMark some_mark() {
  return {.salt = 1, .index = {2}, .membership_index = {3}, .sole_membership = "m"};
}

TEST(CommitMark, golden_bytes) {
  const std::string bytes = encode_commit_mark(some_mark());
  EXPECT_EQ(bytes.substr(0, bytes.size() - 8),
            "LkCm\1\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\1\0\0\0m"s);
  EXPECT_EQ(decode_commit_mark(bytes + "the rest of a longer mark"), some_mark());
}

TEST(CommitMark, one_that_is_cut_or_has_a_flipped_bit_proves_nothing) {
  const std::string bytes = encode_commit_mark(some_mark());
  for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_FALSE(decode_commit_mark(damaged)) << bit;
    EXPECT_FALSE(decode_commit_mark(bytes.substr(0, bit / 8))) << bit;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
