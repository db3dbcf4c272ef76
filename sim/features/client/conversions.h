// Converts between the statements and results of the generator and those of the real client.
#pragma once

#include "client/stream/stream.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::real_client {

// The client binds by position only. This gives named arguments the positions of their names.
hrana::Statement with_positions(hrana::Statement statement);
// Precondition: the arguments have no names.
client::Statement client_statement(const hrana::Statement& statement);

// These return what the caller sees, in the form of PlainSession's results.
hrana::Outcome seen_result(client::StatementResult&& result);
hrana::Outcome seen_description(const client::StatementResult& description);
hrana::Outcome seen_error(const client::Outcome& outcome);

}  // namespace lockstep::sim::real_client
