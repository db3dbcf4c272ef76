// IdleSkipper lets the idle time of a cluster pass without simulating each heartbeat.
//
// It waits until no node has work and the leader has just sent a heartbeat, and then moves virtual
// time, and with it every clock, ahead by one stride. The nodes' timers are held until that
// heartbeat has been delivered and acknowledged. Raft therefore finds a fresh contact and starts no
// election, and the nodes need no code for the simulator. Then every overdue timer fires.
//
// A deadline is met at most one stride late, and a periodic timer fires at least once in a stride.
// Strides start at a second after any activity, and double up to kStrideMax. What counts ticks in
// place of time, or leaks with each heartbeat, ages more slowly than in reality.
#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class IdleSkipper {
 public:
  static constexpr Duration kStrideMax = std::chrono::minutes(5);

  // `has_work` tells of work outside the nodes' workers. The network must not lose frames.
  IdleSkipper(World& world, std::function<bool()> has_work)
      : world_(world), has_work_(std::move(has_work)) {}

  // Precondition: no client has a request in flight.
  void pass(Duration span);
  void note_activity() { stride_ = seconds(1); }
  [[nodiscard]] bool is_idle() const;

 private:
  bool await_heartbeat(Duration bound);

  World& world_;
  std::function<bool()> has_work_;
  Duration stride_ = seconds(1);
};

}  // namespace lockstep::sim
