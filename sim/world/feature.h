// A Feature is one subject of the simulator, with its clients and its oracles. Every seed and plan
// has one object of each feature in sim/features/features.cc. All of its functions are optional.
#pragma once

#include <string_view>

#include "base/time.h"

namespace lockstep::sim {

class World;

class Feature {
 public:
  virtual ~Feature() = default;

  // Subscribes its oracles to the world's signals, before any node starts.
  virtual void attach(World& /*world*/) {}
  // The name by which a seed or a plan starts its clients, or "" if it has none.
  [[nodiscard]] virtual std::string_view workload() const { return {}; }
  // Starts its clients, which begin no request after `until`.
  virtual void start(World& /*world*/, TimePoint /*until*/) {}
  // Makes its final checks, after the cluster has recovered.
  virtual void finish(World& /*world*/) {}
};

}  // namespace lockstep::sim
