#include "sim/machine/lanes.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace lockstep::sim {
namespace THIS_FILE {

struct Process {
  explicit Process(unsigned pauses = 0) : pauses_per_1k(pauses) {}

  const unsigned pauses_per_1k;
  EventQueue queue;
  std::shared_ptr<Gate> gate = std::make_shared<Gate>(queue, [] {});
  Duration disk_time = Duration::zero();
  bool died = false;
  std::string order;
  Trace trace;
  SimLanes lanes{queue,
                 trace,
                 gate,
                 Rng(1),
                 {.read_lanes = 2,
                  .pauses_per_1k = pauses_per_1k,
                  .take_disk_time = [this] { return std::exchange(disk_time, Duration::zero()); },
                  .died =
                      [this] {
                        if (died) gate->kill();
                        return died;
                      }}};

  ~Process() {
    gate->kill();
    lanes.end_jobs();
  }
  // A job that says its letter before each of so many operations of the disk.
  env::Task steps(char letter, int count) {
    return [this, letter, count] {
      for (int i = 0; i < count; ++i) {
        order += letter;
        lanes.may_pause();
      }
    };
  }
  void run() {
    while (queue.step()) {
    }
  }
};

TEST(SimLanes, a_lane_runs_its_jobs_one_after_another) {
  Process p;
  for (const char* name : {"a", "b", "c"}) {
    p.lanes.run({.kind = env::LaneKind::log}, [&p, name] { p.order += name; }, [] {});
  }
  p.run();
  EXPECT_EQ(p.order, "abc");
  EXPECT_EQ(p.lanes.jobs(), 0U);
}

TEST(SimLanes, work_and_done_are_different_moments_and_lanes_overlap) {
  Process p;
  p.lanes.run(
      {.kind = env::LaneKind::log},
      [&] {
        p.order += "w";
        p.disk_time = milliseconds(100);
      },
      [&] { p.order += "d"; });
  p.lanes.run({.kind = env::LaneKind::apply}, [&] { p.order += "a"; }, [&] { p.order += "A"; });
  p.run();
  EXPECT_EQ(p.order.back(), 'd');
  EXPECT_LT(p.order.find('A'), p.order.find('d'));
  EXPECT_GE(p.queue.now(), TimePoint{} + milliseconds(100));
}

TEST(SimLanes, done_never_runs_when_the_disk_dies_in_the_work) {
  Process p;
  p.lanes.run({.kind = env::LaneKind::log}, [&] { p.died = true; }, [&] { p.order += "d"; });
  p.lanes.run({.kind = env::LaneKind::apply}, [&] { p.order += "?"; }, [&] { p.order += "A"; });
  p.run();
  // (The other lane's job may have been done before.)
  EXPECT_EQ(p.order.find('d'), std::string::npos);
}

TEST(SimLanes, jobs_pause_and_those_of_other_lanes_go_on) {
  const auto order = [](unsigned pauses) {
    Process p(pauses);
    p.lanes.run({.kind = env::LaneKind::log}, p.steps('l', 20), [&] { p.order += "L"; });
    p.lanes.run({.kind = env::LaneKind::apply}, p.steps('a', 20), [&] { p.order += "A"; });
    p.run();
    return p.order;
  };
  const std::string cut = order(500);
  EXPECT_EQ(cut, order(500));
  EXPECT_EQ(cut.size(), 42U);
  EXPECT_NE(cut.find("lal"), std::string::npos) << cut;
  EXPECT_LT(cut.rfind('l'), cut.find('L'));
  EXPECT_EQ(order(0).find("lal"), std::string::npos);
}

TEST(SimLanes, a_paused_job_of_a_dead_process_ends_unheard) {
  Process p(1'000);
  p.lanes.run({.kind = env::LaneKind::log}, p.steps('l', 5), [&] { p.order += "L"; });
  while (p.order.size() < 2) ASSERT_TRUE(p.queue.step());
  p.gate->kill();
  p.lanes.end_jobs();
  EXPECT_EQ(p.order, "lllll");
  p.run();
  EXPECT_EQ(p.order, "lllll");
}

TEST(SimLanes, what_a_job_owns_is_destroyed_with_the_process) {
  auto owned = std::make_shared<int>(1);
  const std::weak_ptr<int> watch = owned;
  {
    Process p;
    p.lanes.run({.kind = env::LaneKind::log}, [owned = std::move(owned)] {}, [] {});
    EXPECT_FALSE(watch.expired());
  }
  EXPECT_TRUE(watch.expired());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
