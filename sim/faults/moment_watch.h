// MomentWatch reports the events from Trigger::start to Trigger::catch_up. A seed and the replay of
// its plan both use it, so they agree on what counts as such an event. It never changes the run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class MomentWatch {
 public:
  // `peer` is the other node that takes part in the event, if there is one. The call comes from
  // within a step of the node, so it must not crash or start a machine.
  using Report =
      std::function<void(Trigger trigger, std::size_t node, std::optional<std::size_t> peer)>;

  // No event of `world` may run after this object is gone.
  MomentWatch(World& world, Report report);
  MomentWatch(const MomentWatch&) = delete;
  MomentWatch& operator=(const MomentWatch&) = delete;

 private:
  struct NodeState {
    std::uint64_t incarnation = 0;
    Term term;
    LogIndex last_index;
    bool is_catching_up = false;
  };
  void on_request(std::size_t node, const api::Request& request);
  void after_step(const Machine& machine);
  void log_grew(std::size_t node, LogIndex from, LogIndex to);

  World& world_;
  Report report_;
  std::vector<NodeState> nodes_;
  std::deque<std::uint64_t> commits_;  // Hashes of the latest requests that commit.
  std::size_t proposals_ = 0;
};

}  // namespace lockstep::sim
