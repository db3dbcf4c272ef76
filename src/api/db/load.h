// POST /db/load and /boot: a whole database, or the SQL text that makes one, as one log entry; a
// long database as many (staged_load.h).
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_load(Context& context, ExchangePtr exchange);
// The same of a SQLite file, on a cluster of one only.
void serve_boot(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
