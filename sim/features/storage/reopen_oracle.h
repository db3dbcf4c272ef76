// ReopenOracle: a database that lived through everything is compared with one that knows the file
// alone. At drawn moments the files of a machine are copied and opened elsewhere, as a restart
// would find them; what the node has applied since its last durable point is applied to the copy,
// in one batch, and both must have the same hash. So what a connection does next must not follow
// from what it did before. On the way: the hash is
// what the pages add up to.
#pragma once

#include <cstdint>
#include <map>

#include "base/rng.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/wire_oracle.h"

namespace lockstep::sim {

class ReopenOracle {
 public:
  // Both outlive it. Not `enabled`: it does nothing.
  ReopenOracle(Violations& violations, const WireOracle& wire, Rng rng, bool enabled)
      : violations_(violations), wire_(wire), rng_(rng), enabled_(enabled) {}

  // After a step of a machine that runs a node, and whose disk is sound.
  void after_step(TimePoint now, Machine& machine, const node::NodeOptions& options);
  [[nodiscard]] std::uint64_t compared() const { return compared_; }

 private:
  void compare(TimePoint now, Machine& machine, const node::NodeOptions& options);

  Violations& violations_;
  const WireOracle& wire_;
  Rng rng_;
  const bool enabled_;
  std::map<std::size_t, LogIndex> seen_;  // of each machine
  std::uint64_t compared_ = 0;
};

}  // namespace lockstep::sim
