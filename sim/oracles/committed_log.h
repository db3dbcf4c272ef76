// CommittedLog: the workload's state as the committed entries make it, computed beside SQLite: what
// the tables must hold at the end, and in which order values were written, for the judges of
// histories. The requests come from WriteOracle, never from a node's responses.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <vector>

#include "base/result.h"
#include "sim/check/history/history.h"
#include "sim/oracles/entry_lineage.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/wire_oracle.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim {

struct CommittedLog {
  std::vector<check::LoggedWrite> writes;   // of table kv, ascending index
  std::map<std::int64_t, std::int64_t> kv;  // at the end
  std::array<std::int64_t, 2> counters{};
  std::vector<std::int64_t> tags;  // inserted into noise, in order
};

// Errc::not_found: the content of a committed entry is not known.
Result<CommittedLog> replay_committed(const RaftOracle& raft, const WireOracle& wire,
                                      const WriteOracle& writes);

// Both oracles must outlive the result.
EntryAt committed_entries(const RaftOracle& raft, const WireOracle& wire);

}  // namespace lockstep::sim
