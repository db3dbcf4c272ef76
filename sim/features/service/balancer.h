// Balancer is the load balancer of a rolling restart. Like HAProxy with round-robin balancing, it
// sends each request to the next node that passes its checks of /readyz, even within a transaction.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class Balancer {
 public:
  // `world` outlives it.
  explicit Balancer(World& world) : world_(world) {}

  // It assumes that all nodes are ready, and checks them until `is_needed` returns false.
  void start(std::function<bool()> is_needed);
  // Reports a violation if no node is ready.
  std::size_t next();

 private:
  void check();

  World& world_;
  std::function<bool()> is_needed_;
  std::vector<int> failures_;  // For each machine, the checks that have failed in a row.
  std::size_t last_ = 0;
};

}  // namespace lockstep::sim
