// Which trace events a user asked for, and their form as JSON lines.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "sim/machine/trace_event.h"

namespace lockstep::sim {

struct TraceFilter {
  std::vector<std::string> nodes;  // Empty: all. Events of the whole cluster always pass.
  std::vector<EventKind> kinds;    // Empty: all but `hash`.
  TimePoint from{};
  TimePoint to = kNever;  // Inclusive.

  [[nodiscard]] bool passes(const TraceEvent& event) const;
  friend bool operator==(const TraceFilter&, const TraceFilter&) = default;
};

// One JSON object without a newline. Durations are microseconds, and their keys end in `_us`.
std::string event_json(const TraceEvent& event);

}  // namespace lockstep::sim
