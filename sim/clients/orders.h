// Orders: a second, small grammar, of what the node does around SQLite rather than what SQLite
// does: parameters, texts of several statements, transactions and savepoints by hand, foreign keys
// that are deferred, conflicts that roll back, RETURNING, the counters of the connection. Its three
// tables have so few keys that statements often collide, and cost little.
#pragma once

#include <string>
#include <vector>

#include "base/rng.h"

namespace lockstep::sim {

// Creates the tables. May be repeated.
std::vector<std::string> orders_schema();
// The JSON body of a request.
std::string orders_body(Rng& rng);
// Of one that only reads.
std::string orders_questions(Rng& rng);

}  // namespace lockstep::sim
