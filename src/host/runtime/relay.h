// Relay: two threads that take turns at being the strand thread. One runs the strand's steps; while
// it does a job itself it lends the strand, and the standby takes it over if the job lasts longer
// than a tick. So a short job costs no hop between threads, and a long one keeps nobody waiting
// for more than three ticks. While short jobs follow each other the standby's alarm is put off,
// and it sleeps: to look every tick would cost a lone writer of three nodes a twentieth.
//
// What one strand thread wrote is visible to the next: the strand changes hands by an
// acquire-release exchange.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>

#include "base/time.h"
#include "host/runtime/alarm.h"

namespace lockstep::host {

class Relay {
 public:
  // What this thread does after a step: it runs the next one, it stands by because another thread
  // has taken over the event loop, or it ends because the loop has stopped.
  enum class Next { step, standby, end };

  explicit Relay(Duration tick = milliseconds(1)) : tick_(tick) {}
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  // Starts the strand thread, and a second one that stands by. `step` is called again and again by
  // whichever is the strand thread. Returns after a step returned `end` and every other thread has
  // returned from what it was doing.
  void run(const std::function<Next()>& step);

  // Strand thread. Whether lend() may be called: inside run(), and somebody stands by.
  [[nodiscard]] bool can_lend() const { return standby_.load(std::memory_order_acquire); }

  // Strand thread, inside a step; precondition: can_lend(). Runs `work` here. True: this is the
  // strand thread still. False: another one has been since, and the step must return `standby`
  // without touching what belongs to the strand.
  [[nodiscard]] bool lend(const std::function<void()>& work);

 private:
  enum class State : unsigned char { held, lent };

  void serve(const std::function<Next()>& step, bool holds);
  bool stand_by();

  const Duration tick_;
  std::atomic<State> state_ = State::held;
  Alarm alarm_;                                                    // of the standby
  std::atomic<std::chrono::steady_clock::time_point> rings_at_{};  // or has rung
  std::atomic<bool> standby_ = false;                              // a thread is in stand_by()
  std::atomic<bool> ended_ = false;
};

}  // namespace lockstep::host
