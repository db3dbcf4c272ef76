#include "chaos/agent/server_process.h"

#include <gtest/gtest.h>

#include <csignal>
#include <thread>

namespace lockstep::chaos {
namespace THIS_FILE {

TEST(ServerProcess, is_stopped_goes_on_and_is_killed) {
  ServerProcess process({.arguments = {"/bin/sleep", "100"}, .uid = {}, .log = {}});
  ASSERT_TRUE(process.start());
  EXPECT_FALSE(process.start()) << "it runs already";
  EXPECT_EQ(*process.stop(), "process stopped");
  EXPECT_TRUE(process.go_on());
  EXPECT_EQ(*process.end(SIGKILL, seconds(5)), "ended by signal 9");
  EXPECT_FALSE(process.running());
  EXPECT_EQ(process.take_fall(), "");
  EXPECT_FALSE(process.end(SIGKILL, seconds(5)));
}

TEST(ServerProcess, tells_how_it_ended_by_itself) {
  ServerProcess process({.arguments = {"/bin/sh", "-c", "exit 3"}, .uid = {}, .log = {}});
  ASSERT_TRUE(process.start());
  for (int i = 0; i < 500 && process.running(); ++i) {
    std::this_thread::sleep_for(milliseconds(10));
    process.reap();
  }
  ASSERT_TRUE(process.start());
  EXPECT_EQ(process.take_fall(), "exit code 3") << "another start hides nothing";
  EXPECT_EQ(process.take_fall(), "");
}

TEST(ServerProcess, swaps_between_two_programs) {
  ServerProcess process(
      {.arguments = {"/bin/true"}, .uid = {}, .log = {}, .other_program = "/bin/false"});
  for (const char* ending : {"exit code 0", "exit code 1", "exit code 0"}) {
    ASSERT_TRUE(process.start());
    EXPECT_EQ(*process.expect_end(seconds(5)), ending);
    ASSERT_TRUE(process.swap_program());
  }
  EXPECT_FALSE(ServerProcess({.arguments = {"/bin/true"}, .uid = {}, .log = {}}).swap_program());
}

TEST(ServerProcess, a_program_that_is_not_there_ends_at_once) {
  ServerProcess process({.arguments = {"/nowhere/lockstepd"}, .uid = {}, .log = {}});
  ASSERT_TRUE(process.start());
  EXPECT_EQ(*process.expect_end(seconds(5)), "exit code 127");
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
