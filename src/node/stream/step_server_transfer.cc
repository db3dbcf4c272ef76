// What a planned transfer of leadership must know about the streams on this leader.
#include <algorithm>

#include "node/stream/step_server_guest.h"

namespace lockstep::node {

bool StepServer::has_connections() const {
  return std::ranges::any_of(guests_, [](const auto& each) { return each.second->has_connection; });
}

std::optional<StreamId> StepServer::movable_holder() const {
  for (const auto& [id, guest] : guests_)
    if (guest->holds_writer() && !guest->running && guest->transaction && can_suspend(*guest))
      return id;
  return std::nullopt;
}

}  // namespace lockstep::node
