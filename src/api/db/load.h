// POST /db/load and /boot. A SQLite file replaces the database. SQL text runs against the existing
// database, as in rqlite; with `?replace` it builds a database that replaces it. The leader does
// the work (sql/restore/loader.h). Long content is uploaded to it in pieces (staged_load.h).
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_load(Context& context, ExchangePtr exchange);
// The same of a SQLite file, on a cluster of one only.
void serve_boot(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
