#include "sim/machine/event_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace lockstep::sim {

EventQueue::Id EventQueue::at(TimePoint when, env::Task task) {
  CHECK(when != kNever);
  if (free_slots_.empty()) {
    free_slots_.push_back(slots_.size());
    slots_.emplace_back();
  }
  const Id id{std::max(when, now_), ++sequence_, free_slots_.back()};
  free_slots_.pop_back();
  slots_[id.slot].sequence = id.sequence;
  slots_[id.slot].task = std::move(task);
  order_.push(id);
  return id;
}

bool EventQueue::is_due(const Id& id) const {
  return id.sequence != 0 && slots_[id.slot].sequence == id.sequence;
}

env::Task EventQueue::take(Id id) {
  slots_[id.slot].sequence = 0;
  free_slots_.push_back(id.slot);
  while (!order_.empty() && !is_due(order_.top())) order_.pop();
  return std::move(slots_[id.slot].task);
}

void EventQueue::cancel(Id id) {
  if (is_due(id)) take(id);
}

bool EventQueue::step() {
  if (order_.empty()) return false;
  now_ = next_time();
  ++events_run_;
  take(order_.top())();
  return true;
}

void EventQueue::advance(TimePoint when) {
  CHECK(when <= next_time());
  now_ = std::max(now_, when);
}

}  // namespace lockstep::sim
