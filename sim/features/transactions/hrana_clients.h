// The Hrana workload: several applications that use interactive transactions on tables of their
// own, in bursts, so that their transactions overlap. At the end of the run, one more client reads
// all rows, and sim/features/transactions/oracles/session_oracle.h judges what all of them saw.
#pragma once

#include <memory>

#include "base/time.h"

namespace lockstep::sim {

class World;

class HranaClients {
 public:
  // `world` outlives it.
  explicit HranaClients(World& world);
  ~HranaClients();
  // At most once. The clients send no request after `until`.
  void start(TimePoint until);

 private:
  class Run;
  World& world_;
  std::unique_ptr<Run> run_;
};

}  // namespace lockstep::sim
