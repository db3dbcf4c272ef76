// GET /db/backup: a copy of the database, of one state, while writes go on. It is a read, by which
// a node copies what it holds itself, and goes out as a long answer does.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_backup(Context& context, ExchangePtr exchange);
// GET /dump, libSQL's name for a backup as SQL text.
void serve_dump(Context& context, ExchangePtr exchange);
// The 401 of /dump. libSQL's shell prints the body whatever its status is, so an empty one would
// pass for the dump of an empty database.
Response dump_refusal();

}  // namespace lockstep::api
