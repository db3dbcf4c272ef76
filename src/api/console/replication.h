// GET /replication: how much of the leader's log each member has stored. Only the leader knows
// that, so other nodes forward the request.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_replication(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
