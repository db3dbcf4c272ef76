// Pacer decides when the scheduler may act: once the whole application is blocked, and no client
// that is merely asleep is still to be expected. Every wait has a bound, and waits that keep ending
// without a result are given up, so an application that spins or sleeps a lot still makes progress.
// It also lets the real time of a pause_client fault pass.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <optional>

#include "sim/apptest/app/schedule/scheduler.h"
#include "sim/apptest/serve/process_tree.h"

namespace lockstep::sim {

// The real time, as the scheduler takes it.
inline Duration real_now() {
  return std::chrono::steady_clock::now().time_since_epoch();
}

class Pacer {
 public:
  // `scheduler` outlives it.
  explicit Pacer(Scheduler& scheduler);

  void watch(pid_t command);
  // The application has sent or received something, so it may be running.
  void disturb();
  // Call this after each poll of the sockets. `is_transferring`: a request or response is
  // incomplete. If it returns false, poll again for at most patience().
  bool may_act(bool is_transferring);
  // Empty if the pacer is not waiting for anything.
  [[nodiscard]] std::optional<Duration> patience() const { return patience_; }
  // The real time that ordering has cost so far, in probes, pauses and waits for clients.
  [[nodiscard]] Duration overhead() const { return overhead_; }

 private:
  // Counts down the waits that may end without a request. One that ends with a request renews it.
  struct Credit {
    unsigned left = 4;
  };
  struct Waiting {
    Scheduler::Wait reason = Scheduler::Wait::none;
    Duration since{};
    Scheduler::Ticket arrivals = 0;  // When it began.
    bool is_long = false;
  };

  bool settle(bool is_transferring);
  bool has_spun_too_long(Duration now);
  [[nodiscard]] bool has_timer_before(Duration end) const;
  [[nodiscard]] bool expects_sleeper(Duration now) const;
  [[nodiscard]] bool has_contender(Duration now) const;
  [[nodiscard]] Duration wait_budget() const;
  // Updates `waiting_`, and returns whether that wait continues.
  bool continues_waiting(Duration now);
  bool keeps_waiting(Scheduler::Wait reason);
  void end_waiting(bool has_request);

  Scheduler& scheduler_;
  ProcessTree tree_;
  std::optional<Duration> patience_;
  bool is_settled_ = false;
  bool was_blocked_ = false;  // At the last call; what it had sent until then is read by now.
  bool is_last_probe_ = false;
  bool is_computing_ = false;  // It counts as settled only because its allowance is used up.
  std::optional<Duration> settling_since_;
  std::optional<Duration> cpu_before_;
  Duration spin_allowance_;
  std::size_t threads_before_ = 0;  // When the scheduler last acted.
  std::optional<Waiting> waiting_;
  Credit short_waits_;
  Credit long_waits_;
  Duration waited_{};     // Since the start, or since the last pause in real time.
  Duration fruitless_{};  // In waits for sleepers, since the last request from one or new thread.
  Duration overhead_{};
};

}  // namespace lockstep::sim
