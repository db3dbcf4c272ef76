// The agent's side and the node's (chaos/shim/hardware.cc, which this program is linked with).
#include "chaos/agent/bender.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <filesystem>

#include "chaos/agent/agent.h"
#include "host/os/hardware.h"

namespace lockstep::chaos {
namespace THIS_FILE {

constexpr std::int64_t kSecond = 1'000'000'000;

// One for all tests, as a node looks for it once in its life.
Bender& bender() {
  static Bender one;
  return one;
}

std::int64_t wall_ahead_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch() / milliseconds(1);
  return host::wall_time().unix_ms - now;
}

TEST(Bend, gains_time_from_the_moment_it_began) {
  const Bend bend{.boot_ahead = 5, .since = 10 * kSecond, .drift = 500, .wall_ahead = 7};
  EXPECT_EQ(bend.boot_ahead_at(10 * kSecond), 5);
  EXPECT_EQ(bend.boot_ahead_at(12 * kSecond), kSecond + 5);
  EXPECT_EQ(bend.wall_ahead_at(12 * kSecond), kSecond + 12);
}

TEST(Bend, a_strobed_clock_jumps_and_comes_back) {
  const Bend bend{.strobe = 3 * kSecond, .strobe_half = 10};
  EXPECT_EQ(bend.wall_ahead_at(5), 0);
  EXPECT_EQ(bend.wall_ahead_at(15), 3 * kSecond);
  EXPECT_EQ(bend.wall_ahead_at(25), 0);
  EXPECT_EQ(bend.boot_ahead_at(15), 0) << "only the wall clock jumps";
}

TEST(Bender, a_node_sees_a_wrong_wall_clock_until_it_is_right_again) {
  bender().set_wall(seconds(100));
  EXPECT_NEAR(static_cast<double>(wall_ahead_ms()), 100'000, 50);
  bender().set_wall(-seconds(100));
  EXPECT_NEAR(static_cast<double>(wall_ahead_ms()), -100'000, 50);
  ASSERT_TRUE(bender().heal());
  EXPECT_NEAR(static_cast<double>(wall_ahead_ms()), 0, 50);
}

// Whether a process stops that syncs a file of this name.
bool stops_at(const std::string& name) {
  const std::string folder = testing::TempDir() + "trap-" + std::to_string(::getpid());
  std::filesystem::create_directory(folder);
  const pid_t pid = ::fork();
  if (pid == 0) ::_exit(host::sync_data(::creat((folder + "/" + name).c_str(), 0600)));
  int status = 0;
  ::waitpid(pid, &status, WUNTRACED);
  if (WIFSTOPPED(status) && ::kill(pid, SIGKILL) == 0) ::waitpid(pid, nullptr, 0);
  std::filesystem::remove_all(folder);
  return WIFSTOPPED(status);
}

TEST(Bender, a_node_stops_at_the_named_point_only_and_once) {
  EXPECT_FALSE(bender().set_trap("nowhere"));
  ASSERT_TRUE(bender().set_trap("database-synced"));
  EXPECT_FALSE(stops_at("db.sqlite-wal"));
  EXPECT_FALSE(bender().trapped());
  EXPECT_TRUE(stops_at("db.sqlite"));
  EXPECT_FALSE(stops_at("db.sqlite"));
  EXPECT_TRUE(bender().clear_trap());
  ASSERT_TRUE(bender().set_trap("log-written"));
  EXPECT_FALSE(bender().clear_trap());
  EXPECT_FALSE(stops_at("log-01"));
}

TEST(Bender, a_monotonic_clock_never_goes_back) {
  Bender& bent = bender();  // before the node looks for it
  const TimePoint before = host::boot_time();
  bent.leap(seconds(30));
  const TimePoint leapt = host::boot_time();
  EXPECT_GE(leapt - before, seconds(30));
  EXPECT_GE(wall_ahead_ms(), 29'950);
  ASSERT_TRUE(bender().heal());
  EXPECT_GE(host::boot_time(), leapt);
  EXPECT_NEAR(static_cast<double>(wall_ahead_ms()), 0, 50) << "the wall clock is set right";
  TimePoint last = host::boot_time();
  for (const std::int64_t drift : {1000, -500, 9000, -900, 0}) {
    ASSERT_TRUE(bender().set_drift(drift));
    for (int i = 0; i < 1000; ++i) {
      const TimePoint now = host::boot_time();
      EXPECT_GE(now, last);
      last = now;
    }
  }
  EXPECT_FALSE(bender().set_drift(-1000)) << "that clock would stand still";
  ASSERT_TRUE(bender().heal());
}

TEST(Bender, timers_of_a_fast_clock_come_early) {
  ASSERT_TRUE(bender().set_drift(1000));
  EXPECT_EQ(host::timer_time(seconds(2)), seconds(1));
  ASSERT_TRUE(bender().set_drift(-500));
  EXPECT_EQ(host::timer_time(seconds(2)), seconds(4));
  ASSERT_TRUE(bender().heal());
  EXPECT_EQ(host::timer_time(seconds(2)), seconds(2));
}

TEST(Bender, syncs_take_longer_and_are_counted) {
  const std::string path = testing::TempDir() + "bender_test";
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  ASSERT_GE(file, 0);
  const std::uint64_t before = bender().slowed();
  bender().slow_syncs(milliseconds(60));
  const auto began = std::chrono::steady_clock::now();
  EXPECT_EQ(host::sync_data(file), 0);
  EXPECT_GE(std::chrono::steady_clock::now() - began, milliseconds(60));
  EXPECT_EQ(bender().slowed(), before + 1);
  bender().slow_syncs({});
  EXPECT_EQ(host::sync_data(file), 0);
  EXPECT_EQ(bender().slowed(), before + 1);
  EXPECT_EQ(host::sync_data(-1), -1) << "failures are the system's";
  ::close(file);
  ::unlink(path.c_str());
}

TEST(Bender, knows_a_program_that_reads_what_it_writes) {
  EXPECT_TRUE(Bender::can_bend("/proc/self/exe"));
  EXPECT_FALSE(Bender::can_bend("/bin/true"));
  EXPECT_FALSE(Bender::can_bend("/nowhere/lockstepd"));
}

TEST(Agent, moves_a_node_to_another_port) {
  using Words = std::vector<std::string>;
  const Words with_folder{"/bin/x", "run", "-a=1", "/data"};
  EXPECT_EQ(moved(with_folder, "0.0.0.0:7"),
            (Words{"/bin/x", "run", "-a=1", "-raft-addr=0.0.0.0:7", "/data"}));
  EXPECT_EQ(moved(with_folder, ""), with_folder);
  EXPECT_EQ(moved({"/bin/x", "run"}, "h:7"), (Words{"/bin/x", "run", "-raft-addr=h:7"}));
  EXPECT_EQ(moved({"/bin/x", "run", "-a"}, "h:7"),
            (Words{"/bin/x", "run", "-a", "-raft-addr=h:7"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
