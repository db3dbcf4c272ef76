// WorkloadLog: the committed entries that hold a write of the Hrana workload, in log order. State n
// is the workload's database after the first n of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sim/clients/hrana/call.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/write_oracle.h"
#include "wire/command.h"

namespace lockstep::sim::hrana {

// A statement of a log entry, with the time, the random seed and the rowids that the leader gave
// it.
struct Stamped {
  Statement statement;
  WallTime time;
  wire::Seed seed;
  sql::GeneratedKeys keys = {};
};

// A copy of the text and the arguments.
Statement statement_of(const wire::Statement& text);

struct Entry {
  LogIndex index;
  std::vector<Stamped> statements = {};
  std::set<std::int64_t> tags = {};  // Never empty.

  // The statements, for a report.
  [[nodiscard]] std::string text() const;
};

class WorkloadLog {
 public:
  WorkloadLog(const RaftOracle& raft, const WriteOracle& writes);

  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  // The state after all entries up to this index, and the index at which a state began.
  [[nodiscard]] std::size_t state_at(LogIndex index) const;
  [[nodiscard]] std::uint64_t index_of(std::size_t state) const;
  // The state after the first `count` of WriteOracle::stream_proposals(). Returns nullopt if one of
  // them, of term `since` or later, had a write and was never committed.
  [[nodiscard]] std::optional<std::size_t> state_after_proposals(std::size_t count,
                                                                 Term since) const;

 private:
  struct Prefix {
    std::size_t state = 0;
    std::optional<Term> lost = {};  // The highest term of a write that was never committed.
  };

  std::vector<Entry> entries_;
  std::vector<Prefix> prefixes_;  // By the number of proposals.
};

}  // namespace lockstep::sim::hrana
