// GET /db/backup: a copy of the database, of one state, while writes go on. It is a read, by which
// a node copies what it holds itself, and goes out as a long answer does.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_backup(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
