// Finds work that failed for a temporary reason, and that the application never ran again.
#pragma once

#include <optional>

#include "sim/app/clients/journal.h"

namespace lockstep::sim {

// The pointers lead into the journal.
struct Unretried {
  const RequestRecord* first = nullptr;   // The request with the work's first statement.
  const RequestRecord* failed = nullptr;  // The last of its requests that failed.
  bool is_transaction = false;            // It is an interactive transaction.
};

// Returns the newest. Later work counts as a retry if it begins with the same statement, with any
// values, and succeeds. Whatever else follows, such as a test's teardown, hides nothing.
std::optional<Unretried> find_unretried(const Journal& journal);

}  // namespace lockstep::sim
