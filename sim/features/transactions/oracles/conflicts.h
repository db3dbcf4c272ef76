// Decides whether a transaction that has failed with a conflict had one: some later state of the
// log must change one of its outcomes. A locking transaction has the rowids that SQLite generates
// on each state, and a later time if the log has grown. A concurrent one keeps its rowids under one
// leader, and another row may take one of them only in a table into which clients insert rowids of
// their own. It has two more causes:
//
// - Its row changes, up to a statement that has drawn a key or a time, differ on a later state.
// - It iterates over a table in which SQLite would now generate a higher rowid than its own.
#pragma once

#include <cstddef>
#include <cstdint>

#include "sim/features/transactions/oracles/stream_replay.h"
#include "sim/features/transactions/oracles/transaction.h"

namespace lockstep::sim::hrana {

enum class Conflict : std::uint8_t { real, needless, unknown };

// `stream` has the transaction's PRAGMAs. All its events match on the state `matching`.
Conflict find_conflict(States& states, const PlainSession& stream, const Transaction& transaction,
                       std::size_t matching, std::size_t newest);

}  // namespace lockstep::sim::hrana
