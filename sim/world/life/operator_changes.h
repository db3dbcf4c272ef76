// OperatorChanges announces the members that World::change_member() adds or promotes, so that an
// oracle can tell them from nodes that have asked to join. It is a part of the World.
#pragma once

#include <cstddef>

#include "sim/world/signal.h"

namespace lockstep::sim {

class World;

struct OperatorChanges {
  explicit OperatorChanges(World& /*world*/) {}

  // Called with the leader's machine, the member's machine, and whether the member is to vote.
  Signal<std::size_t, std::size_t, bool> on_request;
};

}  // namespace lockstep::sim
