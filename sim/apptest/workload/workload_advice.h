// Explains a violated invariant of a workload file, from what the clients sent and what the log
// committed.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "sim/apptest/workload/workload_file.h"
#include "sim/oracles/committed_log.h"

namespace lockstep::sim {

// One transaction of a client, with all its attempts.
struct SentTransaction {
  const UserTransaction* transaction = nullptr;
  std::uint64_t serial = 0;  // Its idempotency key, and the value of its `unique` parameters.
  std::uint64_t seed = 0;    // Of the other parameters.
  unsigned attempts = 0;
  bool repeats_unknown = false;  // It was sent again after an attempt that may have committed.

  [[nodiscard]] std::string body() const;
  // Its parameters for a person, such as "item=2 count=5". Long values are cut.
  [[nodiscard]] std::string values() const;
};

// Returns printable sentences on one line. The invariant was violated by the entry at `index`.
std::string workload_advice(const std::deque<SentTransaction>& sent, const EntryAt& log,
                            const WriteOracle& writes, LogIndex index);

}  // namespace lockstep::sim
