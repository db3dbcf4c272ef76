// Carries out the fault abort_transaction. The node that owns the stream is told that the leader
// has rolled the transaction back, so the rollback and every response are the server's own.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "api/http/message.h"
#include "sim/world/world.h"
#include "sql/stream.h"

namespace lockstep::sim {

struct TransactionAbort {
  std::string baton;
  std::size_t owner = 0;  // The node that has the stream.
  sql::StreamId stream = 0;
  bool is_concurrent_mode = false;
  bool is_conflict = false;  // The error is SQLITE_BUSY_SNAPSHOT instead of TRANSACTION_ABORTED.
};

// Finds the transaction that `request` continues with `baton`. Returns nothing if it is lost
// already, or if its stream has TEMP objects, whose loss no retry would repair.
std::optional<TransactionAbort> prepare_abort(World& world, const api::Request& request,
                                              const std::string& baton);
// Like Machine::handle(), but the transaction is aborted before the request runs.
bool send_after_abort(World& world, Machine& machine, TransactionAbort abort, api::Request request,
                      api::Responder::Sink answer);

}  // namespace lockstep::sim
