#include "host/runtime/job_watch.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <thread>

#include "host/runtime/crowd.h"
#include "host/runtime/relay.h"

namespace lockstep::host {

namespace {

// A tenth of the weight of others (sched(7)). With much less, a thread that is held up while it
// holds a lock would hold up those that wait for it.
constexpr int kLongJobNice = 10;

// A job lets nobody pass for so long after it began, and then for so long at least in between.
constexpr Duration kUndisturbed = microseconds(150);
constexpr Duration kBetweenPasses = microseconds(50);
thread_local JobWatch::Clock::time_point next_pass = JobWatch::Clock::time_point::max();

pid_t thread_id() {
  thread_local const pid_t id = ::gettid();
  return id;
}

}  // namespace

void JobWatch::begin(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  thread_ = thread_id();
  since_ = now;
  next_pass = now + kUndisturbed;
  gives_way_ = false;
}

bool JobWatch::end() {
  const std::lock_guard lock(mutex_);
  thread_ = 0;
  next_pass = Clock::time_point::max();
  leave_crowd();
  return !gives_way_;
}

// On a machine that is busy anyway each pass costs a whole time slice.
void JobWatch::let_others_pass() {
  const auto before = Clock::now();
  if (before < next_pass) return;
  Relay::loan_will_last();
  (void)::sched_yield();
  const auto now = Clock::now();
  next_pass = now + std::max<Duration>(kBetweenPasses, (now - before) / 4);
  rest_in_crowd(now);
}

void JobWatch::wait_a_moment() {
  const Sends is_no_part_of_a_crowd;
  std::this_thread::sleep_for(milliseconds(10));
}

JobWatch::Sends::Sends() {
  leave_crowd();
}

JobWatch::Sends::~Sends() {
  if (next_pass != Clock::time_point::max()) join_crowd();
}

// With the lock: the thread is in its job until end() has it.
void JobWatch::check(Clock::time_point now, Duration long_job) {
  const std::lock_guard lock(mutex_);
  if (thread_ == 0 || gives_way_ || now - since_ < long_job) return;
  const auto id = static_cast<id_t>(thread_);
  errno = 0;
  const int nice = ::getpriority(PRIO_PROCESS, id);
  if (errno != 0) return;
  // Where even this is forbidden, the job goes on as it is.
  gives_way_ = ::setpriority(PRIO_PROCESS, id, nice + kLongJobNice) == 0;
}

}  // namespace lockstep::host
