// The clients of change data capture. One sends writes that are partly rolled back or that change
// the schema. The other follows GET /db/changes on random nodes, for the ChangeOracle.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class ChangeClient {
 public:
  // `world` outlives it.
  explicit ChangeClient(World& world);
  // Does nothing unless the world captures changes.
  void start(TimePoint until);

 private:
  void later(void (ChangeClient::*next)());
  void write();
  void read();
  void read_from_other_cluster(std::size_t machine);
  void read_at_edge(std::size_t machine, std::uint64_t oldest);
  void read_one_table(std::size_t machine);
  void start_from_copy(std::size_t machine);

  World& world_;
  Rng rng_;
  TimePoint until_{};
};

// Reads the feed to its end, and waits until the webhook has all of it. Does nothing unless the
// world captures changes. Precondition: the world is healed.
void drain_changes(World& world);

}  // namespace lockstep::sim
