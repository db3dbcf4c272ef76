// A ScriptClient is a process with one connection of the real client. It runs scripts without
// retries, notes what it is told, and checks the confirmation of each call.
#pragma once

#include <cstddef>
#include <span>

#include "client/stream/stream.h"
#include "sim/features/client/client_network.h"
#include "sim/features/client/simulated_platform.h"
#include "sim/features/fixed_time/script.h"

namespace lockstep::sim::fixed_time {

class ScriptClient {
 public:
  // It adds to `scripts`, which outlives it, and begins none after `until`.
  ScriptClient(World& world, Scripts& scripts, Rng rng, TimePoint until);

  void start();
  [[nodiscard]] bool is_idle() const { return thread_.is_idle(); }

 private:
  void run(Script& script);
  client::Outcome call(std::span<const client::Statement> statements,
                       const client::Stream::Receiver& receiver,
                       const client::CallOptions& options);
  client::Outcome run_steps(Script& script, const client::CallOptions& options);
  void pause();
  void judge_confirmation(const Script& script, std::size_t steps);

  World& world_;
  Scripts& scripts_;
  Rng rng_;
  const TimePoint until_;
  real_client::ClientNetwork network_;
  real_client::SimulatedPlatform platform_;
  real_client::CallWatch watch_;
  client::Cluster cluster_;
  client::Stream stream_{cluster_};
  real_client::ClientThread thread_;  // It comes last, so that its stack is unwound first.
};

}  // namespace lockstep::sim::fixed_time
