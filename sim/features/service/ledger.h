// The ledger records what the applications of an availability seed were told about their writes,
// and compares that with the database. Each write inserts events with generated keys, and may
// increment its application's counter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/history/history.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

struct LedgerWrite {
  std::size_t events = 1;
  std::optional<std::int64_t> counter = {};
  check::Outcome outcome = check::Outcome::fail;  // It is `fail` until the commit is sent.
  std::vector<std::int64_t> keys = {};            // Those that the client was told, in order.
};

struct StoredWrites {
  std::map<std::int64_t, std::vector<std::int64_t>> keys;  // By write, in order of insertion.
  std::map<std::int64_t, std::int64_t> counters;
};

struct LedgerMismatch {
  Rule rule;
  std::string text;
};

// The number of a write is its index.
using WriteLedger = std::vector<LedgerWrite>;

// An acknowledged write is stored once with the keys that it was told, a failed one is absent, and
// one with an unknown outcome is either.
std::optional<LedgerMismatch> compare_ledger(const WriteLedger& ledger, const StoredWrites& stored);

}  // namespace lockstep::sim
