// The short report of a failing seed: the invariant, expected against actual, what the trace
// shows about it, each node's state, the errors that clients received, the relevant events and the
// commands to continue with.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/report/client_errors.h"
#include "sim/report/cluster_state.h"
#include "sim/report/findings.h"
#include "sim/report/relevant_events.h"
#include "sim/run/run.h"

namespace lockstep::sim {

// With the two lines that a sweep prints before it, a report fits in 40 lines.
inline constexpr std::size_t kReportLinesMax = 38;

// What a traced replay of the failing seed has shown.
struct Evidence {
  explicit Evidence(const Violation& violation) : events(violation), findings(violation) {}
  // Returns whether events.moment() may have moved to this event.
  bool add(const TraceEvent& event) {
    cluster_now.add(event);
    errors.add(event);
    const bool was_waiting = events.is_waiting();
    const bool direct = events.add(event);
    findings.add(event, direct);
    if (direct) cluster_then = cluster_now;
    return direct || (events.is_waiting() && !was_waiting);
  }
  // The state at the last direct event if the report looks back, and else at the violation.
  [[nodiscard]] const ClusterState& cluster() const {
    return events.looks_back() ? cluster_then : cluster_now;
  }

  RelevantEvents events;
  Findings findings;
  ClientErrors errors;
  ClusterState cluster_now;
  ClusterState cluster_then;  // As of the last direct event.
};

// One line: the seed, the time and the invariant. `report` must have a violation.
std::string violation_headline(const SeedReport& report);
// `evidence` is null if the seed was not replayed. The last line is "replay: " and `replay`.
std::string failure_report(const SeedReport& report, const Evidence* evidence,
                           std::string_view replay);

}  // namespace lockstep::sim
