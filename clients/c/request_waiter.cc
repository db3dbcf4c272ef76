#include "request_waiter.h"

#include <pthread.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <tuple>
#include <utility>

#include "background.h"
#include "client/paths/database_paths.h"
#include "client/process_id.h"
#include "client/socket.h"

namespace lockstep::library {
namespace {

// A node gets this long to end a statement whose request is abandoned.
constexpr Duration kAbandonWait = seconds(1);
const bool is_in_simulation = client::is_under_simulator();

int milliseconds_until(OutageWatch::Clock::time_point time) {
  if (time == OutageWatch::Clock::time_point::max()) return -1;
  const Duration left = std::max<Duration>(time - OutageWatch::Clock::now(), {});
  return static_cast<int>(std::chrono::ceil<milliseconds>(left).count());
}

}  // namespace

RequestWaiter::RequestWaiter(std::mutex& mutex, Outage& outage, BusyCall busy)
    : lock_(mutex, std::defer_lock),
      watch_(outage),
      busy_(std::move(busy)),
      process_(client::current_process()) {}

// A request that real time has caused would keep a run of `lockstep-sim test` from repeating.
void RequestWaiter::probe_when_slow(client::Cluster& cluster) {
  if (!is_in_simulation) probe_.emplace(cluster);
}

// A thread that is cancelled in the middle of a request would leave its outcome unknown.
RequestWaiter::Scope::Scope(RequestWaiter& waiter) : waiter_(waiter) {
  ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state_);
  waiter_.enter();
}

RequestWaiter::Scope::~Scope() {
  ::pthread_setcancelstate(cancel_state_, nullptr);
  waiter_.leave();
}

void RequestWaiter::enter() {
  signal_mask_ = block_signals();
  lock_.lock();
  set_current(this);
}

void RequestWaiter::leave() {
  if (!lock_) return;  // The thread is exiting from a handler.
  set_current(nullptr);
  lock_.unlock();
  ::pthread_sigmask(SIG_SETMASK, &signal_mask_, nullptr);
}

void RequestWaiter::resume() {
  enter();
  // If a handler has forked, the child must leave the response to its parent.
  if (is_abandoned_ || process_ != client::current_process()) throw Abandoned{};
}

int RequestWaiter::poll(std::span<pollfd> entries, int timeout_ms) {
  using Clock = OutageWatch::Clock;
  const auto end =
      timeout_ms < 0 ? Clock::time_point::max() : Clock::now() + milliseconds(timeout_ms);
  while (true) {
    if (probe_ && !watch_.has_met_outage() && probe_->advance()) watch_.note_failed_probe();
    const bool calls_busy = busy_ && watch_.has_met_outage();
    auto next = std::min(end, watch_.warning_time());
    if (probe_ && !watch_.has_met_outage()) next = std::min(next, probe_->due_time());
    if (calls_busy) next = std::min(next, Clock::now() + busy_pause_);
    leave();
    const int found =
        is_abandoned_ ? 0 : ::poll(entries.data(), entries.size(), milliseconds_until(next));
    const int error = errno;
    resume();
    watch_.warn_if_due();
    errno = error;
    if (found > 0 || (found < 0 && error != EINTR)) return found;
    if (Clock::now() >= end) return 0;
    if (!calls_busy) continue;
    leave();
    busy_pause_ = busy_();
    resume();
  }
}

void RequestWaiter::abandon() {
  is_abandoned_ = true;
  // The wait keeps an abandoned write from taking effect after the connection's next statement.
  if (!sockets.empty() && sockets.front().is_current()) {
    ::shutdown(sockets.front().number, SHUT_WR);
    std::ignore = client::wait_for(sockets.front().number, POLLIN, {.silence = kAbandonWait});
  }
  for (const client::DescriptorId& each : sockets) each.close();
}

}  // namespace lockstep::library
