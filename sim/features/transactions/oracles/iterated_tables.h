// Finds the tables that a statement scans, in the byte code of plain SQLite.
#pragma once

#include <cstdint>
#include <set>

#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/oracles/plain_session.h"

namespace lockstep::sim::hrana {

// The root pages of the tables over which the statement or its triggers can iterate, directly or
// through an index. The loops that only look for violations of deferred foreign keys do not count.
std::set<std::uint32_t> iterated_tables(PlainSession& session, const Statement& statement);

}  // namespace lockstep::sim::hrana
