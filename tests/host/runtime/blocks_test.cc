// What operator delete keeps, or leaves to another thread, is given back in the end.
#include <gtest/gtest.h>
#include <malloc.h>

#include <string>
#include <thread>
#include <vector>

#include "host/runtime/large_blocks.h"

namespace lockstep::host {
namespace THIS_FILE {

std::size_t in_use() {
  const struct mallinfo2 info = ::mallinfo2();
  return info.uordblks + info.hblkhd;
}

std::vector<std::string> texts_of_all_sizes() {
  std::vector<std::string> texts;
  for (std::size_t i = 0; i < 60'000; ++i) texts.emplace_back(i % 600, static_cast<char>(i));
  return texts;
}

TEST(SmallBlocks, threads_that_pass_them_on_and_end_leave_none_behind) {
  const std::vector<std::string> right = texts_of_all_sizes();
  std::vector<std::string> passed = right;
  const std::size_t before = in_use();
  for (int i = 0; i < 20; ++i) {
    std::thread([&] {
      passed = texts_of_all_sizes();
      passed = texts_of_all_sizes();
    }).join();
    ASSERT_TRUE(passed == right);
  }
  EXPECT_LT(in_use(), before + (2u << 20));
}

TEST(LargeBlocks, few_wait_however_fast_they_come) {
  const std::size_t before = in_use();
  std::thread([before] {
    leave_large_blocks_to_others();
    for (int i = 0; i < 200; ++i) {
      free_large_block(std::malloc(kLargeBlockBytes));
      ASSERT_LT(in_use(), before + 5 * kLargeBlockBytes);
    }
  }).join();
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
