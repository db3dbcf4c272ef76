// The oracle for Hrana clients: plain SQLite must return everything that they saw.
//
// The committed transactions run in log order. A statement that itself asks for the time or for
// random numbers gets the leader's, and write_times.h judges those times. Any other
// transaction runs on some state of the log that real time allows. A transaction that was reported
// as committed has one log entry, and one that was reported as failed has none. If the outcome is
// unknown, an entry holds the whole transaction. A conflict needs an outcome that differs on a
// later state, and a constraint error a committed state.
//
// From the nodes, the oracle learns only which stamped statements each log entry commits. Plain
// SQLite chooses the rowids. In a run with concurrent mode, a transaction that may have been
// suspended can have other ones. The leader's report then only says which rowids to try: they must
// be those that the client saw, and those that the entry's pages hold (stored_keys.h).
#pragma once

#include <deque>

#include "base/time.h"
#include "sim/features/transactions/oracles/stored_keys.h"
#include "sim/features/transactions/oracles/transcript.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim::hrana {

struct SessionHistory {
  const std::deque<Transcript>& streams;
  const RaftOracle& raft;
  const WriteOracle& writes;
  StoredKeys& stored_keys;
  bool foreign_keys = false;  // The default of streams.
};

// Reports the first difference to `violations`, as found at `now`.
void judge_sessions(const SessionHistory& history, Violations& violations, TimePoint now);

}  // namespace lockstep::sim::hrana
