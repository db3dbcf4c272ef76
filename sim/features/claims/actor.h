// An Actor is an application process of the claim drill, with one thread and one connection of the
// real client. It runs transactions without retries, and notes in each what it has been told.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "client/stream/stream.h"
#include "sim/features/claims/connection_state.h"
#include "sim/features/claims/staged_network.h"
#include "sim/features/client/simulated_platform.h"

namespace lockstep::sim::claims {

class Actor {
 public:
  // Is called before each call, with its position in Transaction::statements(), and may sleep.
  using BeforeCall = std::function<void(std::size_t call)>;

  Actor(World& world, Rng rng);

  [[nodiscard]] real_client::ClientThread& thread() { return thread_; }
  [[nodiscard]] StagedNetwork& network() { return network_; }
  // Starts a new process, whose thread runs `work`. Precondition: the thread is idle.
  void start(client::ClusterOptions options, std::function<void()> work);
  // This is for that work.
  void run(Round& round, Transaction& transaction, const BeforeCall& before_call);

 private:
  void set_later(const char* pragma);
  void read_state(const Transaction& transaction);
  client::Outcome run_calls(Transaction& transaction, const BeforeCall& before_call);
  client::Outcome run_as_one_request(Transaction& transaction);

  World& world_;
  Rng rng_;
  StagedNetwork network_;
  real_client::SimulatedPlatform platform_;
  real_client::CallWatch watch_;
  std::optional<client::Cluster> cluster_;
  std::optional<client::Stream> stream_;
  ConnectionState state_;
  real_client::ClientThread thread_;  // It comes last, so that its stack is unwound first.
};

}  // namespace lockstep::sim::claims
