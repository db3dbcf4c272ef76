// ClusterWatch: observes the nodes after each of their steps, so that the oracles know what can
// have happened to a transaction between two moments.
#pragma once

#include <optional>
#include <vector>

#include "base/time.h"
#include "sim/features/transactions/oracles/transaction.h"

namespace lockstep::sim {
class Machine;
class World;
}  // namespace lockstep::sim

namespace lockstep::sim::hrana {

class ClusterWatch {
 public:
  // `world` must run no step once this object is gone. The holder of the writer can lose it when it
  // is idle for `idle_limit`.
  ClusterWatch(World& world, Duration idle_limit);
  ClusterWatch(const ClusterWatch&) = delete;
  ClusterWatch& operator=(const ClusterWatch&) = delete;
  ~ClusterWatch() = default;

  [[nodiscard]] Moment now() const;

 private:
  // What a machine had after its latest step as a leader.
  struct Leader {
    LogIndex last_index;
    bool may_reserve_keys = false;
  };

  void after_step(const Machine& machine);
  void after_leader_step(const Machine& machine);

  World& world_;
  const Duration idle_limit_;
  Moment counts_;
  // By machine, and by its clock: since when the holder of its writer has had no statement.
  std::vector<std::optional<TimePoint>> idle_since_;
  // By machine: the term of the leader that it knows, if it knows one.
  std::vector<std::optional<Term>> followed_;
  std::vector<Leader> leaders_;
};

}  // namespace lockstep::sim::hrana
