// AnyRequest: whatever the API lets a client ask, and what it does not: statements of the grammar
// (sql_grammar.h) with and without parameters, at each endpoint and level, in transactions and out
// of them, with time limits and freshness; pages about the node; and requests that are malformed.
// What they must have answered is judged at the end, against the log (sim/features/sql/replay.h).
#pragma once

#include <cstdint>
#include <string>

#include "api/handler.h"
#include "api/json/json_response.h"
#include "base/time.h"

namespace lockstep::sim {

struct AnyRequest {
  api::Request request;
  // The only status that it may be answered with, besides 503; 0: a statement's, so 200.
  unsigned status = 0;
  // Its answer has a form that follows from the log alone.
  bool is_judged = false;
  api::RenderOptions render;
};

// The same for the same seed.
AnyRequest any_request(std::uint64_t seed, Duration timeout);
// The body of one request that makes what the statements work with. It may be repeated.
std::string any_setup();

}  // namespace lockstep::sim
