// ThreadCauses records what the simulator has done to the requests of one thread of the real
// client. Together with the ledger of causes, that decides whether a failure is explained.
#pragma once

#include <cstddef>
#include <map>
#include <string_view>

#include "sim/features/causes/error_table.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

class ThreadCauses {
 public:
  explicit ThreadCauses(World& world) : world_(world) {}

  void note_request(std::size_t machine);
  // A request has got no response, or the program has given up a call or its stream.
  void note_broken_connection() { own_[CauseKind::client_gone] = world_.now(); }
  // An error is no cause, but its text may name one of the seed's small limits or short timeouts.
  // Its call or transaction began at `since`.
  void note_error(std::string_view message, Duration waited, TimePoint since);

  // Whether something since `since` can have caused the error. If not, the ledger objects.
  [[nodiscard]] bool explains(ErrorKind kind, std::string_view text, TimePoint since) const;
  // The threads of a process share the cluster's ID, so a thread can learn of a forced recovery
  // without any request of its own.
  [[nodiscard]] bool has_met_recovery(TimePoint since) const;

 private:
  World& world_;
  // These two hold the latest time of each entry.
  std::map<CauseKind, TimePoint> own_;
  std::map<std::size_t, TimePoint> machines_;
  TimePoint last_request_ = world_.now();
};

}  // namespace lockstep::sim::real_client
