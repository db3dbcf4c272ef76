#include "sim/serve/pacer.h"

#include <algorithm>
#include <utility>

namespace lockstep::sim {
namespace {

// The CPU time that the application may use without blocking. It shrinks each time that it is used
// up, and is restored when the application blocks.
constexpr Duration kSpinAllowance = milliseconds(300);
constexpr Duration kSpinAllowanceMin = microseconds(300);
constexpr int kSpinAllowanceDivisor = 8;
// On a busy machine, the real time may be this many times the allowance.
constexpr int kRealTimeFactor = 8;
constexpr Duration kProbeIntervalMin = microseconds(20);
constexpr Duration kProbeIntervalMax = milliseconds(2);

// The timers of an event loop are invisible, so a client that sends nothing gets the short wait. It
// gets the long one if it has reason to back off, or if a thread is in sleep().
constexpr Duration kShortWait = milliseconds(20);
constexpr Duration kLongWait = milliseconds(500);
constexpr Duration kWaitSlice = milliseconds(5);
// For both together, in one run. Waiting makes the clients' sleeps add up instead of overlap.
constexpr Duration kWaitedMax = seconds(5);
constexpr Duration kReplayWait = seconds(3);

}  // namespace

Pacer::Pacer(Scheduler& scheduler) : scheduler_(scheduler), spin_allowance_(kSpinAllowance) {}

void Pacer::watch(pid_t command) {
  tree_.watch(command);
  waiting_.reset();
  settling_since_.reset();
  disturb();
}

void Pacer::disturb() {
  is_settled_ = was_blocked_ = false;
  if (scheduler_.is_ordering()) patience_ = kProbeIntervalMin;
}

bool Pacer::has_spun_too_long(Duration now) {
  const Duration elapsed = now - *settling_since_;
  if (elapsed >= spin_allowance_ * kRealTimeFactor) return true;
  // Most waits are over before measuring is worthwhile.
  if (elapsed < kProbeIntervalMax) return false;
  const Duration cpu = tree_.cpu_time();
  if (!cpu_before_) cpu_before_ = cpu;
  return cpu - *cpu_before_ >= spin_allowance_;
}

bool Pacer::settle(bool is_transferring) {
  const Duration now = real_now();
  if (!settling_since_) {
    settling_since_ = now;
    cpu_before_.reset();
  }
  if (std::exchange(was_blocked_, false)) {
    spin_allowance_ = kSpinAllowance;
  } else {
    // Past the bound, one more successful probe may be confirmed. A client that keeps sending to
    // the control endpoint would otherwise be found blocked, and disturb, without end.
    const bool is_overdue = has_spun_too_long(now);
    was_blocked_ = !is_transferring && tree_.is_blocked();
    probed_ += real_now() - now;
    if (!is_overdue || (was_blocked_ && !std::exchange(is_last_probe_, true))) {
      patience_ = was_blocked_ ? Duration::zero()
                               : std::clamp((now - *settling_since_) / 4, kProbeIntervalMin,
                                            kProbeIntervalMax);
      return false;
    }
    was_blocked_ = false;
    spin_allowance_ = std::max(spin_allowance_ / kSpinAllowanceDivisor, kSpinAllowanceMin);
  }
  is_last_probe_ = false;
  settling_since_.reset();
  return true;
}

void Pacer::end_waiting(bool has_request) {
  const Waiting waiting = *std::exchange(waiting_, std::nullopt);
  if (waiting.reason == Scheduler::Wait::replayed || waiting.reason == Scheduler::Wait::timeout)
    return;
  waited_ += real_now() - waiting.since;
  Credit& credit = waiting.is_long ? long_waits_ : short_waits_;
  if (has_request)
    credit = {};
  else if (credit.left > 0)
    --credit.left;
}

bool Pacer::keeps_waiting(Scheduler::Wait reason) {
  using enum Scheduler::Wait;
  if (waiting_ && waiting_->reason != reason) end_waiting(true);
  if (reason == none) return false;
  const Duration now = real_now();
  if (!waiting_) {
    // The client's thread or process has evidently ended.
    if (reason == successor && tree_.thread_count() < threads_before_ && !tree_.has_sleeper()) {
      scheduler_.stop_waiting(reason);
      return keeps_waiting(scheduler_.prepare(now));
    }
    waiting_ = Waiting{.reason = reason, .since = now};
  }
  if (reason == timeout) return true;
  Duration limit = kReplayWait;
  if (reason != replayed) {
    const bool is_long = long_waits_.left > 0 && (reason == retry || tree_.has_sleeper());
    waiting_->is_long = is_long;
    limit = is_long ? kLongWait : short_waits_.left > 0 ? kShortWait : Duration::zero();
    limit = std::min(limit, kWaitedMax - waited_);
  }
  if (now - waiting_->since < limit) return true;
  end_waiting(false);
  scheduler_.stop_waiting(reason);
  return keeps_waiting(scheduler_.prepare(now));
}

bool Pacer::may_act(bool is_transferring) {
  patience_.reset();
  if (!scheduler_.is_ordering()) return true;
  if (!is_settled_ && !settle(is_transferring)) return false;
  is_settled_ = !keeps_waiting(scheduler_.prepare(real_now()));
  if (is_settled_)
    threads_before_ = tree_.thread_count();
  else
    patience_ = kWaitSlice;
  return is_settled_;
}

}  // namespace lockstep::sim
