// RoleWatch: asks each node for its Raft role and term every 100 ms, so that the report can show
// which node led when. It misses a role that lasts for less than that.
#pragma once

#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "chaos/cluster/cluster.h"
#include "sim/machine/trace_event.h"

namespace lockstep::chaos {

class RoleWatch {
 public:
  // Starts one thread for each node. Times count from `began`.
  RoleWatch(std::vector<Place> places, std::chrono::steady_clock::time_point began);
  ~RoleWatch() { join(); }
  RoleWatch(const RoleWatch&) = delete;
  RoleWatch& operator=(const RoleWatch&) = delete;

  // Returns a `role` or `node` event for each change, node by node. A node has no events before its
  // first response, so a spare node that never ran has none.
  std::vector<sim::TraceEvent> stop();

 private:
  void watch(const Place& place, std::vector<sim::TraceEvent>& changes) const;
  void join();

  const std::vector<Place> places_;
  const std::chrono::steady_clock::time_point began_;
  std::vector<std::vector<sim::TraceEvent>> changes_;  // Each belongs to its node's thread.
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace lockstep::chaos
