#include "host/runtime/relay.h"

#include <pthread.h>

#include <thread>

#include "base/check.h"
#include "host/runtime/out_of_memory.h"

namespace lockstep::host {

namespace {

// To set the alarm costs a virtual machine microseconds, so it is done every other tick.
constexpr int kTicksAhead = 3;

}  // namespace

void Relay::run(const std::function<Next()>& step) {
  ended_ = false;
  std::thread first = start_thread_or_exit([&] { serve(step, true); });
  std::thread second = start_thread_or_exit([&] { serve(step, false); });
  first.join();
  second.join();
}

void Relay::serve(const std::function<Next()>& step, bool holds) {
  (void)::pthread_setname_np(::pthread_self(), "loop");
  while (holds || stand_by()) {
    const Next next = step();
    holds = next == Next::step;
    if (next != Next::end) continue;
    ended_ = true;
    alarm_.set(Duration::zero());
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
  work();
  State expected = State::lent;
  return state_.compare_exchange_strong(expected, State::held, std::memory_order_acq_rel);
}

// True: the caller is the strand thread now. False: the strand has ended.
bool Relay::stand_by() {
  standby_.store(true, std::memory_order_release);
  bool holds = false;
  while (!holds && !ended_) {
    alarm_.wait();
    // The loan, if there is one, has lasted a tick. To take over another one does no harm.
    State expected = State::lent;
    holds = state_.compare_exchange_strong(expected, State::held);
  }
  standby_.store(false, std::memory_order_release);
  return holds;
}

}  // namespace lockstep::host
