// EventQueue: the one clock and the one thread of a simulated world. Events run in the order of
// (virtual time, sequence of scheduling); virtual time jumps from event to event. Nothing in the
// simulator waits.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <queue>
#include <vector>

#include "base/time.h"
#include "env/turns.h"

namespace lockstep::sim {

class EventQueue {
 public:
  // Names a scheduled event until it has run. A default-made one names nothing.
  struct Id {
    TimePoint when{};
    std::uint64_t sequence = 0;
    std::size_t slot = 0;
    friend auto operator<=>(const Id&, const Id&) = default;
  };

  [[nodiscard]] TimePoint now() const { return now_; }
  // Schedules `task`; a time in the past means now, after what is scheduled for now already.
  Id at(TimePoint when, env::Task task);
  Id after(Duration delay, env::Task task) { return at(now_ + delay, std::move(task)); }
  // The event's task is destroyed and will not run. Spent ids are ignored.
  void cancel(Id id);

  // Runs the next event; false if there is none.
  bool step();
  // Time of the next event; kNever if there is none.
  [[nodiscard]] TimePoint next_time() const {
    return order_.empty() ? kNever : std::max(now_, order_.top().when);
  }
  // Moves time forward to `when`. Precondition: no event is due before it.
  void advance(TimePoint when);
  // Moves time forward past any events. Those run late, in their order. The timers of processes
  // (gate.h) wait for `timer_delay` more.
  void skip(Duration span, Duration timer_delay) {
    now_ += span;
    timers_resume_at_ = now_ + timer_delay;
  }
  [[nodiscard]] TimePoint timers_resume_at() const { return timers_resume_at_; }
  [[nodiscard]] std::uint64_t events_run() const { return events_run_; }

 private:
  struct Slot {
    std::uint64_t sequence = 0;  // of the event that has it; 0: none
    env::Task task;
  };
  [[nodiscard]] bool is_due(const Id& id) const;
  env::Task take(Id id);

  TimePoint now_{};
  TimePoint timers_resume_at_{};
  std::uint64_t sequence_ = 0;
  std::uint64_t events_run_ = 0;
  // Those that were cancelled stay until they would be next.
  std::priority_queue<Id, std::vector<Id>, std::greater<>> order_;
  std::vector<Slot> slots_;
  std::vector<std::size_t> free_slots_;
};

}  // namespace lockstep::sim
