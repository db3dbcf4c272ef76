// StateOracle checks that a connection of the real client loses its TEMP objects or a counter only
// after a recorded cause. That cause must be later than the last call which showed them intact.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "client/stream/stream.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/client/call_watch.h"

namespace lockstep::sim::real_client {

// One object serves one connection. The references outlive it.
class StateOracle {
 public:
  StateOracle(World& world, const CallWatch& watch);

  // The call that the watch is following has succeeded. `last` is the result of its last statement.
  void judge_success(std::span<const client::Statement> statements, const hrana::Outcome& last,
                     const client::Counters& counters);
  // The call has reported a loss, or was refused because of one.
  void judge_loss(const client::Outcome& outcome);

 private:
  World& world_;
  const CallWatch& watch_;
  const TimePoint opened_;
  TimePoint objects_seen_;
  std::array<TimePoint, client::kCounterNames.size()> counters_seen_{};
  // How far SQL's total_changes() is behind the client's count. Only a refusal may change that.
  std::optional<std::int64_t> total_offset_ = 0;
};

}  // namespace lockstep::sim::real_client
