// The report of a run, as the timeline page that the simulator uses too (sim/report/page/).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/journal.h"
#include "chaos/workload/call.h"
#include "chaos/workload/verdict.h"
#include "sim/check/history/history.h"
#include "sim/machine/trace_event.h"

namespace lockstep::chaos {

// The lanes show this many operations, those that lead up to the violation or else the last ones.
inline constexpr std::size_t kDrawnCallsMax = 50'000;

// All times count from the same moment.
struct RunRecord {
  std::string title;    // Such as "seed 7".
  std::string command;  // That repeats the run.
  const Verdict& verdict;
  const std::vector<Place>& places;           // That clients use.
  const std::vector<sim::TraceEvent>& roles;  // From RoleWatch.
  const std::vector<Entry>& faults;
  const std::vector<Call>& calls;  // In the order in which they ended.
  const check::History& history;
  // Call::client modulo this is the lane. The last lane is that of the final checks.
  std::size_t lanes = 1;
  Duration healed{};  // When the last fault had ended.
  // When a bug was noticed, if that was before the checks at the end.
  std::optional<Duration> noticed = {};
};

// The content of report.html.
std::string render_report(const RunRecord& run);

}  // namespace lockstep::chaos
