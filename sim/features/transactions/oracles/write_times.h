// The oracle for the times that the leader gives to the writes of the Hrana clients.
// program_oracle.h checks the order of stored times.
#pragma once

#include <deque>

#include "sim/features/transactions/oracles/transcript.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim::hrana {

// Checks the time of each committed write against the leaders' clocks while its transaction ran.
void judge_write_times(const std::deque<Transcript>& streams, const RaftOracle& raft,
                       const WriteOracle& writes);

}  // namespace lockstep::sim::hrana
