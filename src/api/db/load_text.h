// POST /db/load with SQL text. The text runs as one request against the existing database, as in
// rqlite. With `?replace` it is built into a database file first, which then replaces the database.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

// With `?replace`, the request body becomes the file, and `serve_file` gets the exchange.
void load_text(Context& context, ExchangePtr exchange, Serve serve_file);

}  // namespace lockstep::api
