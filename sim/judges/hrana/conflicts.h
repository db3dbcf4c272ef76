// Decides whether a transaction that has failed with a conflict had one: some later state of the
// log must change one of its outcomes. A locking transaction has the rowids that SQLite generates
// on each state. For a concurrent one, a generated rowid that another row has taken counts only
// after a change of leader, or in a table into which clients insert rowids of their own.
#pragma once

#include <cstddef>
#include <cstdint>

#include "sim/judges/hrana/stream_replay.h"
#include "sim/judges/hrana/transaction.h"

namespace lockstep::sim::hrana {

enum class Conflict : std::uint8_t { real, needless, unknown };

// `stream` has the transaction's PRAGMAs. All its events match on the state `matching`.
Conflict find_conflict(States& states, const PlainSession& stream, const Transaction& transaction,
                       std::size_t matching, std::size_t newest);

}  // namespace lockstep::sim::hrana
