// FaultyClient is the one client of an availability seed that misbehaves. It stops reading a
// result, a backup or the change feed, freezes in a transaction or never ends it, abandons uploads,
// and sends very long statements. If a follower is disturbed instead, it runs ordinary transactions
// through that follower. It tells the Blockers how long the manual lets each of these block
// writes.
#pragma once

#include <cstddef>
#include <functional>
#include <initializer_list>
#include <string>

#include "base/rng.h"
#include "sim/features/service/service_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class FaultyClient {
 public:
  // Both outlive it.
  FaultyClient(World& world, ServiceOracle& oracle);
  // Precondition: every healthy node has the probe's tables.
  void start(TimePoint until);

 private:
  void later();
  void misbehave();
  void send(std::size_t machine, api::Request request, Duration patience);
  void stop_reading(std::size_t machine, api::Request request);
  void freeze_writers(std::size_t machine);
  void keep_busy(std::size_t machine, const std::string& baton, const std::string& update);
  void abandon_uploads(std::size_t machine);
  void write_endlessly(std::size_t machine);
  void forward_transaction();
  // `done` gets the next baton, or "" if the stream or a statement has failed.
  void run(std::size_t machine, const std::string& baton, std::initializer_list<std::string> sql,
           std::function<void(const std::string&)> done);

  World& world_;
  ServiceOracle& oracle_;
  Rng rng_;
  TimePoint until_{};
};

}  // namespace lockstep::sim
