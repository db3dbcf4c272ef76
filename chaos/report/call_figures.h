// What the report computes from the clients' operations: rate and latency over time, totals, and
// linearization points.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "chaos/workload/call.h"
#include "sim/check/history/history.h"
#include "sim/report/page/page.h"

namespace lockstep::chaos {

// A multiple of 100 ms that divides a run into at most 600 intervals.
Duration plot_interval(Duration run_length);
// Intervals from time zero to the last completion.
std::vector<sim::LoadInterval> load_over_time(const std::vector<Call>& calls, Duration interval);
// One line: the operations by outcome, and the latency of the successful ones.
std::string call_totals(const std::vector<Call>& calls);

// By client and time of invocation.
using Points = std::map<std::pair<std::uint64_t, std::int64_t>, std::int64_t>;
// The earliest moment at which each successful write, and each linearizable or strong read, of a
// register can have taken effect, given the order of writes in History::log. An operation that
// ended before that moment has no point.
Points linearization_points(const check::History& history);

}  // namespace lockstep::chaos
