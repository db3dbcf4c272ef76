// The SQL of programs whose results depend on the order of generated keys and of times: a ledger
// whose newest row has the balance, max(id) after an insert, a history trigger and a job queue.
// They are correct only with locking transactions.
#pragma once

#include <cstdint>

#include "base/rng.h"
#include "sim/features/transactions/statements.h"

namespace lockstep::sim::hrana {

// Each function takes its tags from `next_tag`.
Drafts ordered_schema(std::int64_t& next_tag);
Drafts ordered_action(Rng& rng, std::int64_t& next_tag);
// Reads all rows.
Drafts ordered_dump();

}  // namespace lockstep::sim::hrana
