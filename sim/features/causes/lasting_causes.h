// LastingCauses extends the entries of the ledger whose end only the cluster can tell: damage lasts
// until it is repaired, and a removal until the node is a member again. The state of a node may
// prolong a cause in this way, but it never begins one. Get the object with World::part().
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::sim {

class CauseLedger;
class Machine;
class World;

class LastingCauses {
 public:
  explicit LastingCauses(World& world);

  void after_step(const Machine& machine);
  // A node that another one takes for the leader is on the path of requests, as if it led.
  void taken_for_leader(const NodeId& node);
  // Brings the ledger up to date.
  void look();
  [[nodiscard]] bool has_led_since(std::size_t node, TimePoint time) const;
  // Whether an outage of the node, or with nullopt of any node, has lasted until `time`.
  [[nodiscard]] bool was_disturbed(std::optional<std::size_t> node, TimePoint time) const;
  // Whether the node's disk may have been full when the node last measured its free space.
  [[nodiscard]] bool may_see_full_disk(std::size_t node) const;

 private:
  // An index that was committed at `since`, and that the node had not applied by then.
  struct Goal {
    LogIndex index;
    TimePoint since;
  };

  [[nodiscard]] bool lags_by_small_window(const Machine& machine);
  [[nodiscard]] bool has_unusual_members() const;
  void prolong_election();
  void prolong_old_free_space();

  World& world_;
  CauseLedger& ledger_;
  std::vector<std::optional<TimePoint>> led_at_;  // By node: its latest step as a leader.
  std::vector<Term> terms_;                       // By node: its term at its latest step.
  std::vector<Goal> goals_;                       // By node.
  TimePoint had_leader_at_;                       // In the newest term, at a periodic look.
  TimePoint next_look_;
  LogIndex committed_;  // At the previous periodic look.
};

}  // namespace lockstep::sim
