// When the manual lets a COMMIT fail because it has missed a new leader's takeover.
//
// If the leader is lost during a COMMIT, the transaction's node learns the outcome by applying the
// log up to the next leader's first entry. Only then can it send the COMMIT again. A drain of the
// WAL can pause its applier for longer than the election timeout for which that leader waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::sim {

class LateCommits {
 public:
  // The state of a node after one of its steps.
  struct Sample {
    std::size_t machine = 0;
    std::optional<Term> leads_in = {};
    LogIndex last = {};
    LogIndex applied = {};
    std::uint64_t wal_bytes = 0;
  };

  LateCommits(Duration election_timeout, std::uint64_t wal_bytes_max)
      : election_timeout_(election_timeout), wal_bytes_max_(wal_bytes_max) {}

  void observe(TimePoint now, const Sample& sample);
  // Whether a drain has kept `machine` from repeating in time a COMMIT that it received at `sent`.
  [[nodiscard]] bool has_missed_takeover(std::size_t machine, TimePoint sent) const;

 private:
  struct Election {
    Term term = {};
    TimePoint at = {};
    LogIndex first_entry = {};
  };
  struct Applier {
    TimePoint may_pause_until = {};
    std::optional<TimePoint> missed_election = {};
  };

  Duration election_timeout_;
  std::uint64_t wal_bytes_max_;
  Election election_;
  std::map<std::size_t, Applier> appliers_;
};

}  // namespace lockstep::sim
