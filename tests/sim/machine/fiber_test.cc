#include "sim/machine/fiber.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>

namespace lockstep::sim {
namespace THIS_FILE {

std::int64_t mapped_bytes() {
  std::int64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  return pages * ::sysconf(_SC_PAGESIZE);
}

void run_a_fiber() {
  Fiber fiber;
  env::Task work = [] { Fiber::pause(milliseconds(1)); };
  fiber.start(work);
  fiber.resume();
  EXPECT_TRUE(fiber.idle());
}

// A fiber's stack maps 32 MiB, and the address sanitizer maps 11 MiB more for its local variables.
TEST(fiber, leaves_no_mapped_memory_behind) {
  run_a_fiber();
  const std::int64_t before = mapped_bytes();
  ASSERT_GT(before, 0);
  for (int i = 0; i < 200; ++i) run_a_fiber();
  EXPECT_LT(mapped_bytes() - before, std::int64_t{100} << 20);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
