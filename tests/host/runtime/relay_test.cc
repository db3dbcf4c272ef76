// Jobs on the strand thread itself, and what happens when one of them is long.
#include "host/runtime/relay.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include <pthread.h>
#include <array>
#include <memory>
#include <string_view>
#include "env/lanes.h"
#include "host/runtime/loop.h"
#include "host/runtime/thread_lanes.h"

namespace lockstep::host {
namespace THIS_FILE {

using env::LaneId;
using env::LaneKind;

constexpr LaneId kLog{LaneKind::log};
constexpr LaneId kApply{LaneKind::apply};
constexpr LaneId kImage{LaneKind::image};
constexpr LaneId kLongRead{LaneKind::long_read};

void wait_for(const std::atomic<bool>& flag) {
  while (!flag) std::this_thread::yield();
}

TEST(Relay, a_long_loan_is_taken_over_and_its_thread_stands_by) {
  Relay relay;
  std::thread::id first;
  std::atomic<bool> taken = false;
  int handed_over = 0;
  int steps_of_the_other = 0;
  relay.run([&] {
    const auto self = std::this_thread::get_id();
    if (first == std::thread::id()) first = self;
    if (!relay.can_lend()) {
      if (self != first) ++steps_of_the_other;
      taken = self != first;
      return Relay::Next::step;
    }
    if (handed_over == 2) return Relay::Next::end;
    // The loan ends only once the other thread has become the strand's.
    const bool mine = self == first;
    if (relay.lend([&] {
          while (taken != mine) std::this_thread::yield();
        }))
      return Relay::Next::step;
    ++handed_over;  // Safe: the strand's new thread waits for can_lend(), that is, for this one.
    return Relay::Next::standby;
  });
  EXPECT_EQ(handed_over, 2);
  EXPECT_GT(steps_of_the_other, 0);
}

TEST(Relay, a_short_loan_leaves_the_strand_where_it_is) {
  Relay relay(seconds(10));
  std::thread::id first;
  int loans = 0;
  relay.run([&] {
    if (first == std::thread::id()) first = std::this_thread::get_id();
    EXPECT_EQ(std::this_thread::get_id(), first);
    if (loans == 1000) return Relay::Next::end;
    if (relay.can_lend()) {
      EXPECT_TRUE(relay.lend([&] { EXPECT_EQ(std::this_thread::get_id(), first); }));
      ++loans;
    }
    return Relay::Next::step;
  });
}

bool is_event_loop_thread() {
  std::array<char, 16> name{};
  (void)::pthread_getname_np(::pthread_self(), name.data(), name.size());
  return std::string_view(name.data()) == "loop";
}

// Runs a story inside Loop::run() until it calls loop.stop().
class LanesAtHome : public ::testing::Test {
 protected:
  // Waits until jobs can be offered, which takes a moment after the start.
  void tell(std::function<void()> story) {
    story_ = std::move(story);
    loop_.post([this] { begin(); });
    loop_.run();
  }
  // A turn every millisecond, for as long as the loop runs.
  void tick() {
    ++ticks_;
    loop_.at(loop_.now() + milliseconds(1), [this] { tick(); });
  }

  // A lane passes a job to its own thread if the event loop was slow just then, as it can be on a
  // busy machine. So this offers `work` until the event loop's thread takes it.
  void run_on_event_loop(std::function<void()> work, std::function<void()> done,
                         int attempts = 10'000) {
    if (attempts == 0) {
      ADD_FAILURE() << "the event loop's thread takes no job";
      return loop_.stop();
    }
    const auto has_run = std::make_shared<bool>(false);
    lanes_.run(
        kApply,
        [work, has_run] {
          *has_run = is_event_loop_thread();
          if (*has_run) work();
        },
        [=, this] { *has_run ? done() : run_on_event_loop(work, done, attempts - 1); });
  }
  // In a job: returns after the event loop has run this many more ticks.
  void await_ticks(int count) const {
    for (const int end = ticks_ + count; ticks_ < end;) std::this_thread::yield();
  }

  Loop loop_;
  ThreadLanes lanes_{loop_, 2};
  std::function<void()> story_;
  std::atomic<int> ticks_ = 0;

 private:
  void begin() {
    lanes_.run(
        kLog, [] {},
        [this] {
          if (lanes_.counts(kLog).here == 0) return begin();
          story_();
        });
  }
};

TEST_F(LanesAtHome, a_short_job_of_an_idle_node_runs_on_the_strand_thread) {
  tell([&] { run_on_event_loop([] {}, [&] { loop_.stop(); }); });
  EXPECT_EQ(lanes_.counts(kApply).here, 1u);
}

TEST_F(LanesAtHome, an_image_job_never_runs_on_the_strand_thread) {
  tell([&] {
    lanes_.run(
        kImage, [] {},
        [&] {
          EXPECT_EQ(lanes_.counts(kImage).here, 0u);
          loop_.stop();
        });
  });
}

TEST_F(LanesAtHome, turns_go_on_during_a_long_job_and_its_done_is_a_turn) {
  std::string order;
  // Jobs of the lane that come meanwhile wait for it, and others do not.
  const auto add_second_job = [&] {
    lanes_.run(
        kApply, [&] { order += 'b'; },
        [&] {
          order += 'c';
          loop_.stop();
        });
  };
  tell([&] {
    tick();
    run_on_event_loop(
        [&] {
          loop_.post_from_any_thread(add_second_job);
          await_ticks(5);
          order += 'a';
        },
        [&] { EXPECT_TRUE(is_event_loop_thread()); });
  });
  EXPECT_EQ(order, "abc");
}

TEST_F(LanesAtHome, after_a_long_job_the_lane_uses_its_own_thread_for_a_while) {
  tell([&] {
    tick();
    run_on_event_loop(
        [&] { await_ticks(4); },
        [&] {
          lanes_.run(kApply, [] { EXPECT_FALSE(is_event_loop_thread()); }, [&] { loop_.stop(); });
        });
  });
}

TEST_F(LanesAtHome, a_busy_strand_passes_its_job_on) {
  int turns = 0;
  std::function<void()> spin = [&] {
    ++turns;
    loop_.post(spin);
  };
  tell([&] {
    spin();
    lanes_.run(
        kApply, [] {},
        [&] {
          EXPECT_EQ(lanes_.counts(kApply).elsewhere, 1u);
          EXPECT_GT(turns, 1);
          loop_.stop();
        });
  });
}

// As while a long body comes: a short read waited for 256 of them.
TEST_F(LanesAtHome, a_job_waits_for_no_row_of_long_turns) {
  int turns = 0;
  std::function<void()> toil = [&] {
    if (lanes_.counts(kApply).elsewhere > 0) return loop_.stop();
    ++turns;
    std::this_thread::sleep_for(milliseconds(1));
    loop_.post(toil);
  };
  tell([&] {
    loop_.post(toil);
    lanes_.run(kApply, [] {}, [] {});
  });
  EXPECT_LE(turns, 2);
}

TEST_F(LanesAtHome, stopping_waits_for_a_job_that_another_strand_thread_began) {
  std::atomic<bool> finish = false;
  bool done = false;
  const auto stop = [&] {
    std::thread release([&] {
      std::this_thread::sleep_for(milliseconds(5));
      finish = true;
    });
    lanes_.stop();
    EXPECT_TRUE(finish);
    release.join();
    loop_.stop();
  };
  tell([&] {
    run_on_event_loop(
        [&] {
          loop_.post_from_any_thread(stop);
          wait_for(finish);
        },
        [&] { done = true; });
  });
  EXPECT_FALSE(done);
}

TEST_F(LanesAtHome, jobs_keep_their_order_whoever_does_them) {
  std::vector<int> worked;
  std::vector<int> done;
  int next = 0;
  // Bursts make the lane's thread work, a lone job the strand's; a few are long.
  std::function<void()> burst = [&] {
    const int jobs = 1 + next % 3;
    if (next >= 3000) return loop_.stop();
    for (int i = 1; i <= jobs; ++i) {
      lanes_.run(
          kApply,
          [&, n = next] {
            if (n % 500 == 0) std::this_thread::sleep_for(milliseconds(3));
            worked.push_back(n);
          },
          [&, n = next, last = i == jobs] {
            done.push_back(n);
            if (last) burst();
          });
      ++next;
    }
  };
  tell(burst);
  EXPECT_EQ(worked, done);
  EXPECT_TRUE(std::ranges::is_sorted(done));
  EXPECT_EQ(done.size(), static_cast<std::size_t>(next));
  EXPECT_GT(lanes_.counts(kApply).here, 10u);
  EXPECT_GT(lanes_.counts(kApply).elsewhere, 10u);
}

// The nice value of the calling thread.
int nice_value() {
  return ::getpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()));
}

TEST_F(LanesAtHome, a_long_read_runs_at_a_low_priority_on_its_own_thread) {
  const int usual = nice_value();
  int of_long_read = usual;
  tell([&] { lanes_.run(kLongRead, [&] { of_long_read = nice_value(); }, [&] { loop_.stop(); }); });
  EXPECT_EQ(of_long_read, std::min(usual + 10, 19));
  EXPECT_EQ(lanes_.counts(kLongRead).here, 0u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
