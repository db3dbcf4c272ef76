// Audit: what the tables hold in the end, compared with what clients were told: nothing that was
// acknowledged is missing, nothing that was refused is there, nothing happened twice, and no money
// was made.
#pragma once

#include <string>
#include <vector>

#include "sim/clients/workload.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

// As one node tells it.
struct Tables {
  std::string kv, counter, bank, noise,
      queued;  // bodies of whole-table SELECTs, rendered by the node
  friend bool operator==(const Tables&, const Tables&) = default;
};

// Reports what it finds as of `now`.
void audit(const Record& record, const Tables& tables, TimePoint now, Violations& violations);

// The rows of the first result in a body; none if there are none.
std::vector<std::vector<check::Value>> rows_of(const std::string& body);

}  // namespace lockstep::sim
