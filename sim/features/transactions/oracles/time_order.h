// Checks that the times in the writes of locking transactions do not go back under one leader. A
// trigger stores the time of each tagged write in hr_history, whose rowids the session oracle has
// found to be in log order. This oracle uses only what clients saw, and the terms at those moments.
#pragma once

#include <deque>

#include "base/time.h"
#include "sim/features/transactions/oracles/transcript.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim::hrana {

// Judges each result of kHistoryTimes, and reports the first time that goes back as found at `now`.
void judge_time_order(const std::deque<Transcript>& streams, Violations& violations, TimePoint now);

// Checks the time of each committed write against the leaders' clocks while its transaction ran.
void judge_write_times(const std::deque<Transcript>& streams, const RaftOracle& raft,
                       const WriteOracle& writes);

}  // namespace lockstep::sim::hrana
