#include "host/runtime/relay.h"

#include <pthread.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "host/runtime/large_blocks.h"
#include "host/runtime/out_of_memory.h"

namespace lockstep::host {

namespace {

// To set the alarm costs a virtual machine microseconds, so it is done every other tick.
constexpr int kTicksAhead = 3;

// Since Linux 6.12 a thread may ask for short time slices: it gets no more of a processor than
// others, but need not wait for the end of theirs when it wakes up (sched_setattr(2), EEVDF). What
// it starts does not inherit that.
void ask_for_short_slices() {
  struct {
    std::uint32_t size, policy;
    std::uint64_t flags;
    std::int32_t nice;
    std::uint32_t priority;
    std::uint64_t runtime_ns, deadline, period;
  } attributes{};
  constexpr std::uint64_t kResetOnFork = 1;
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  // An operator has chosen otherwise.
  if (attributes.policy != SCHED_OTHER || attributes.nice < 0) return;
  attributes.flags = kResetOnFork;
  attributes.runtime_ns = 300'000;
  (void)::syscall(SYS_sched_setattr, 0, &attributes, 0);
}

constinit thread_local Relay* lending = nullptr;         // whose strand this thread has lent
constinit thread_local bool has_called_standby = false;  // in this loan

}  // namespace

void Relay::run(const std::function<Next()>& step) {
  ended_ = false;
  start_thread(step, true);
  start_thread(step, false);
  std::vector<std::thread> started;
  {
    std::unique_lock lock(mutex_);
    has_ended_.wait(lock, [this] { return ended_.load(); });
    started = std::exchange(started_, {});
  }
  for (std::thread& each : started) each.join();
}

// run()'s caller or the strand thread: what they start inherits their priority.
void Relay::start_thread(const std::function<Next()>& step, bool holds) {
  const std::lock_guard lock(mutex_);
  missing_.store(false, std::memory_order_relaxed);
  started_.push_back(start_thread_or_exit([this, &step, holds] { serve(step, holds); }));
  (void)::pthread_setname_np(started_.back().native_handle(), "loop");
}

// Nothing of the relay is touched once the lock is let go.
void Relay::retire() {
  const std::lock_guard lock(mutex_);
  missing_.store(true, std::memory_order_relaxed);
  const auto self = std::ranges::find(started_, std::this_thread::get_id(), &std::thread::get_id);
  if (self == started_.end()) return;  // about to be joined
  self->detach();
  started_.erase(self);
}

void Relay::serve(const std::function<Next()>& step, bool holds) {
  leave_large_blocks_to_others();
  ask_for_short_slices();
  while (holds || stand_by()) {
    if (missing_.load(std::memory_order_relaxed)) start_thread(step, false);
    const Next next = step();
    holds = next == Next::step;
    if (next == Next::retire) return retire();
    if (next != Next::end) continue;
    const std::lock_guard lock(mutex_);
    ended_ = true;
    alarm_.set(Duration::zero());
    has_ended_.notify_all();
    return;
  }
}

bool Relay::lend(const std::function<void()>& work) {
  CHECK(can_lend());
  // First: an alarm that has not rung by the clock below finds the strand lent.
  state_.store(State::lent);
  if (const auto now = std::chrono::steady_clock::now(); rings_at_.load() < now + tick_) {
    rings_at_ = now + kTicksAhead * tick_;
    alarm_.set(kTicksAhead * tick_);
  }
  lending = this;
  has_called_standby = false;
  work();
  lending = nullptr;
  State expected = State::lent;
  return state_.compare_exchange_strong(expected, State::held, std::memory_order_acq_rel);
}

bool Relay::loan_will_last() {
  if (lending == nullptr) return false;
  if (std::exchange(has_called_standby, true)) return true;
  lending->rings_at_ = std::chrono::steady_clock::time_point{};
  lending->alarm_.set(Duration::zero());
  return true;
}

// True: the caller is the strand thread now. False: the strand has ended.
bool Relay::stand_by() {
  standby_.store(true, std::memory_order_release);
  bool holds = false;
  while (!holds && !ended_) {
    alarm_.wait();
    // The loan, if there is one, has lasted a tick; or it is known to last. To take over another
    // one does no harm.
    State expected = State::lent;
    holds = state_.compare_exchange_strong(expected, State::held);
  }
  standby_.store(false, std::memory_order_release);
  return holds;
}

}  // namespace lockstep::host
