// Anomalies that show in single lists or single transactions, without any cycle.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/check/txn/anomalies.h"
#include "sim/check/txn/lists.h"
#include "sim/check/txn/versions.h"

namespace lockstep::check {

// One kind of anomaly in a history.
struct Finding {
  Anomaly anomaly = Anomaly::internal;
  std::uint64_t cases = 0;
  std::string words;  // one example, in a few lines
};

// Ordered as in Anomaly.
std::vector<Finding> find_in_lists(const ListHistory& history, const Versions& versions);

}  // namespace lockstep::check
