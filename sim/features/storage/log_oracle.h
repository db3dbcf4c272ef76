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
#include "wire/frames.h"

namespace lockstep::sim {

class LogOracle {
 public:
  LogOracle(Violations& violations, std::size_t machines, std::uint64_t trailing_entries)
      : violations_(violations), trailing_entries_(trailing_entries), seen_(machines) {}

  void after_step(TimePoint now, const Machine& machine);
  void opened(std::size_t machine);
  // The machine has sent this frame, which may be part of a snapshot transfer.
  void sent(std::size_t machine, const wire::Frame& frame);
  // Another node has sent a request for a snapshot to the machine.
  void is_asked_for_snapshot(std::size_t machine);
  // The machine may keep its log after this index for a snapshot that it has prepared.
  [[nodiscard]] std::optional<LogIndex> retained(std::size_t machine) const {
    return seen_[machine].retained;
  }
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
    bool has_offered = false;          // That transfer has got as far as an offer.
    unsigned silent_samples = 0;       // Since the last message of a transfer.
    unsigned caught_up_samples = 0;    // Of those, the last ones in which no member lagged.
  };
  static void age_retention(Seen& seen, const raft::Core& core);

  Violations& violations_;
  const std::uint64_t trailing_entries_;
  std::vector<Seen> seen_;
};

}  // namespace lockstep::sim
