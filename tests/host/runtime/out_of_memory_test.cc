// Each test installs the keeper in a child process, because it stays for the life of a process.
#include "host/runtime/out_of_memory.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "base/no_memory.h"

namespace lockstep::host {
namespace THIS_FILE {

TEST(OutOfMemoryDeathTest, an_essential_allocation_ends_the_process_with_its_size) {
  const auto allocate = [] {
    exit_when_out_of_memory();
    EXPECT_TRUE(if_there_is_memory([] {}));
    fail_allocation(1234);
  };
  EXPECT_EXIT(allocate(), testing::ExitedWithCode(1), "fatal: out of memory: .* 1234 bytes");
}

TEST(OutOfMemoryDeathTest, an_allocation_for_one_client_fails_only_that_request) {
  const auto allocate = [] {
    exit_when_out_of_memory();
    ::_exit(if_there_is_memory([] { fail_allocation(1234); }) ? 2 : 0);
  };
  EXPECT_EXIT(allocate(), testing::ExitedWithCode(0), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
