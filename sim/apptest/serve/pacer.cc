#include "sim/apptest/serve/pacer.h"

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

// Some timers are invisible, so a client that sends nothing gets the short wait. It gets the long
// one if it has reason to back off, or if a timer ends within that.
constexpr Duration kShortWait = milliseconds(20);
constexpr Duration kLongWait = milliseconds(500);
constexpr Duration kWaitSliceMin = microseconds(250);
constexpr Duration kWaitSlice = milliseconds(10);
// For all waits of one run, unless --sleep-limit is long. Waiting makes the clients' sleeps add up
// instead of overlap.
constexpr Duration kWaitedMax = seconds(5);
constexpr int kSleepLimitsInBudget = 3;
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
    is_computing_ = false;
  } else {
    // Past the bound, one more successful probe may be confirmed. A client that keeps sending to
    // the control endpoint would otherwise be found blocked, and disturb, without end.
    const bool is_overdue = has_spun_too_long(now);
    was_blocked_ = !is_transferring && tree_.is_blocked(now);
    overhead_ += real_now() - now;
    if (!is_overdue || (was_blocked_ && !std::exchange(is_last_probe_, true))) {
      patience_ = was_blocked_ ? Duration::zero()
                               : std::clamp((now - *settling_since_) / 4, kProbeIntervalMin,
                                            kProbeIntervalMax);
      return false;
    }
    was_blocked_ = false;
    is_computing_ = true;
    spin_allowance_ = std::max(spin_allowance_ / kSpinAllowanceDivisor, kSpinAllowanceMin);
  }
  is_last_probe_ = false;
  settling_since_.reset();
  return true;
}

bool Pacer::has_timer_before(Duration end) const {
  const Timers timers = tree_.timers();
  return (timers.sleep && *timers.sleep <= end) || (timers.wait && *timers.wait <= end);
}

// A timer that is not a sleep may be the timeout of a held request. It is therefore awaited for
// only half of the limit, and a later one ends the wait before it fires.
bool Pacer::expects_sleeper(Duration now) const {
  const Timers timers = tree_.timers();
  const Duration since = scheduler_.oldest_arrival();
  const Duration limit = scheduler_.sleep_limit();
  Duration end = since + limit;
  if (timers.socket) end = std::min(end, since + (*timers.socket - since) / 2);
  if (timers.wait) {
    const Duration early_end = std::min(end, since + limit / 2);
    if (std::max(now, *timers.wait) < early_end) return true;
    end = std::min(end, since + (*timers.wait - since) * 3 / 4);
  }
  return now < end && (is_computing_ || (timers.sleep && *timers.sleep < end));
}

// Another client could overtake the paused one. Without that, real time need not pass.
bool Pacer::has_contender(Duration now) const {
  const Timers timers = tree_.timers();
  const Duration length = scheduler_.pause_length();
  return scheduler_.has_several_requests() || is_computing_ ||
         has_timer_before(now + length * 3 / 4) ||
         (timers.sleep && *timers.sleep < now + length + scheduler_.sleep_limit());
}

Duration Pacer::wait_budget() const {
  return std::max(kWaitedMax, kSleepLimitsInBudget * scheduler_.options().sleep_limit) - waited_;
}

void Pacer::end_waiting(bool has_request) {
  using enum Scheduler::Wait;
  const Waiting waiting = *std::exchange(waiting_, std::nullopt);
  const Duration elapsed = real_now() - waiting.since;
  if (waiting.reason == replayed || waiting.reason == timeout) return;
  overhead_ += elapsed;
  if (waiting.reason == pause) {
    // The other clients need their waits to overtake the paused one.
    waited_ = fruitless_ = {};
    long_waits_ = {};
    return;
  }
  waited_ += elapsed;
  if (waiting.reason == sleeper) {
    fruitless_ = scheduler_.arrivals() != waiting.arrivals ? Duration() : fruitless_ + elapsed;
    return;
  }
  Credit& credit = waiting.is_long ? long_waits_ : short_waits_;
  if (has_request)
    credit = {};
  else if (credit.left > 0)
    --credit.left;
}

bool Pacer::continues_waiting(Duration now) {
  using enum Scheduler::Wait;
  const Duration elapsed = now - waiting_->since;
  const Duration sleep_limit = scheduler_.options().sleep_limit;
  switch (waiting_->reason) {
    case timeout:
      return true;
    case replayed:
      return elapsed < std::max(kReplayWait, sleep_limit);
    case pause:
      return elapsed < scheduler_.pause_length();
    case sleeper:
      return elapsed < std::min(wait_budget(), sleep_limit - fruitless_) && expects_sleeper(now);
    default:
      break;
  }
  // A periodic timer leaves the window shortly before its end. That wait still counts as long.
  const bool has_cause = waiting_->reason == retry || has_timer_before(waiting_->since + kLongWait);
  const bool is_long = long_waits_.left > 0 && has_cause;
  waiting_->is_long = is_long || (waiting_->is_long && elapsed >= kLongWait / 2);
  const Duration limit = is_long ? kLongWait : short_waits_.left > 0 ? kShortWait : Duration();
  return elapsed < std::min(limit, wait_budget());
}

bool Pacer::keeps_waiting(Scheduler::Wait reason) {
  using enum Scheduler::Wait;
  if (waiting_ && (waiting_->reason != reason ||
                   (reason == sleeper && waiting_->arrivals != scheduler_.arrivals())))
    end_waiting(true);
  if (reason == none) return false;
  const Duration now = real_now();
  // The client's thread or process has evidently ended.
  const bool has_ended = reason == successor && tree_.thread_count() < threads_before_ &&
                         !has_timer_before(now + kLongWait);
  if (!waiting_ && reason == pause && !has_contender(now)) {
    scheduler_.skip_pause();
  } else if (!waiting_ && has_ended) {
    scheduler_.stop_waiting(reason, now);
  } else {
    if (!waiting_)
      waiting_ = Waiting{.reason = reason, .since = now, .arrivals = scheduler_.arrivals()};
    if (continues_waiting(now)) return true;
    end_waiting(false);
    scheduler_.stop_waiting(reason, now);
  }
  return keeps_waiting(scheduler_.prepare(now));
}

bool Pacer::may_act(bool is_transferring) {
  patience_.reset();
  if (!scheduler_.is_ordering()) return true;
  // Nothing that the application does can end a pause, so it is not probed meanwhile.
  if (waiting_ && waiting_->reason == Scheduler::Wait::pause) {
    const Duration rest = waiting_->since + scheduler_.pause_length() - real_now();
    if (rest > Duration::zero()) {
      patience_ = rest;
      return false;
    }
  }
  if (!is_settled_ && !settle(is_transferring)) return false;
  if (tree_.thread_count() > threads_before_ && !waiting_) fruitless_ = {};
  is_settled_ = !keeps_waiting(scheduler_.prepare(real_now()));
  if (is_settled_)
    threads_before_ = tree_.thread_count();
  else
    patience_ = std::clamp((real_now() - waiting_->since) / 4, kWaitSliceMin, kWaitSlice);
  return is_settled_;
}

}  // namespace lockstep::sim
