// ClientPosition: what a client with one request at a time does for session reads, as
// docs/reference/hrana.md describes it. It shares no code with the server.
#pragma once

#include <optional>
#include <string>

#include "api/http/message.h"
#include "base/ids.h"
#include "sim/world/client_link.h"

namespace lockstep::sim::hrana {

class ClientPosition {
 public:
  // Nullopt while the position is unknown.
  [[nodiscard]] std::optional<LogIndex> index() const { return index_; }
  [[nodiscard]] const std::string& cluster() const { return cluster_; }

  // Returns the request with the read level `session`, and with the position if that is known.
  [[nodiscard]] api::Request added_to(api::Request request) const;
  // Takes the position from a response. Without one, the position becomes unknown.
  void update(const Exchange& exchange);

 private:
  std::string cluster_;
  std::optional<LogIndex> index_;
};

}  // namespace lockstep::sim::hrana
