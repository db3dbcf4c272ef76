// Lets a feature watch the writes that the leaders of a World propose.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "raft/messages.h"

namespace lockstep::sim {

class World;

// One request, one batch of queued writes, or one transaction of a stream.
struct ProposedWrite {
  raft::Position at;  // The entry that would commit it.
  bool is_of_stream = false;
  std::vector<std::string_view>
      commands;  // Stamped wire::Commands. Only a stream has several or none.
};

// Call it before the nodes start. It does nothing in a run that keeps no history.
void watch_proposals(World& world, std::function<void(const ProposedWrite&)> listener);

}  // namespace lockstep::sim
