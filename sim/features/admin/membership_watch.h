// MembershipWatch records each membership, with its settings, that a node of the cluster has had in
// force. It is a part of the World, and records from the time when it is first used.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "raft/membership.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class MembershipWatch {
 public:
  struct Change {
    raft::Membership before;  // It equals `after` if the entry was no longer in the log.
    raft::Membership after;
  };

  explicit MembershipWatch(World& world);

  // Whether `holds` is true for the committed membership at `index`, or for a later committed one.
  [[nodiscard]] bool any_since(LogIndex index,
                               const std::function<bool(const Change&)>& holds) const;

  // Called with the leader that has just appended the change.
  Signal<const Machine&, const Change&> on_append;

 private:
  using Key = std::pair<LogIndex, Term>;  // The term is 0 for an entry that was compacted.

  void look(const Machine& machine);

  World& world_;
  std::vector<Key> newest_;  // Of each machine.
  std::map<Key, Change> changes_;
};

}  // namespace lockstep::sim
