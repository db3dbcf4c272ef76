// AdminClient: sends drawn probes (probe.h) to drawn nodes while the faults last. If the nodes have
// users, it draws a login for each, and checks the decision and the audit log against the manual.
// It also sends marked writes, cancels some, and looks for them in the committed log at the end.
#pragma once

#include <memory>

#include "sim/world/world.h"

namespace lockstep::sim {

class AdminClient {
 public:
  // `world` outlives it, and the client outlives the world's final checks.
  explicit AdminClient(World& world);
  ~AdminClient();

  // Neither begins a request after `until`.
  void start(TimePoint until);
  // Asks for a transfer of leadership every few seconds.
  void start_transfers(TimePoint until);

 private:
  class Run;
  Run& run();

  World& world_;
  std::unique_ptr<Run> run_;
};

}  // namespace lockstep::sim
