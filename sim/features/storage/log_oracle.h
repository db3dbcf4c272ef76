// LogOracle checks, under all faults, that a snapshot compacts the Raft log as far as
// docs/internals/storage.md says: to the configured number of trailing entries, unless a snapshot
// transfer retains more. The backlog of an archive is the ArchiveWriterOracle's subject.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class LogOracle {
 public:
  LogOracle(Violations& violations, std::size_t machines, std::uint64_t trailing_entries)
      : violations_(violations), trailing_entries_(trailing_entries), seen_(machines) {}

  void after_step(TimePoint now, const Machine& machine);
  // The machine was asked for a snapshot, or has responded to such a request.
  void transfers_snapshot(std::size_t machine);
  // Why the log is too long for a node that has just made a snapshot, or "".
  [[nodiscard]] std::string excess(std::size_t machine, const node::NodeStatus& status) const;

 private:
  struct Seen {
    TimePoint next_sample{};
    std::uint64_t start = 0;
    LogIndex durable;
    LogIndex commit;
    std::uint64_t requested_snapshots = 0;
    bool was_too_long = false;
    std::optional<LogIndex> retained;  // A transfer may retain the entries after this index.
    unsigned silent_samples = 0;       // Since the last message of a transfer.
    unsigned caught_up_samples = 0;    // Of those, the last ones in which no member lagged.
  };
  static void age_retention(Seen& seen, const raft::Core& core);

  Violations& violations_;
  const std::uint64_t trailing_entries_;
  std::vector<Seen> seen_;
};

}  // namespace lockstep::sim
