// A request to /db/execute, /db/query or /db/request as its client means it. The oracle works from
// this description, and so shares no parser with the server.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/http/message.h"
#include "base/rng.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::generated {

struct DbRequest {
  enum class Route : std::uint8_t { execute, queue, request, query };

  Route route = Route::execute;
  std::vector<hrana::Statement> texts = {};  // Each may have any number of statements.
  std::string key = {};
  std::string level = {};
  std::uint64_t min_index = 0;
  std::uint64_t db_timeout_ns = 0;
  // These are the parameters and the client options of the same names.
  bool transaction = false;
  bool wait = false;
  bool noparse = false;
  bool associative = false;
  bool blob_array = false;
  bool qualify_columns = false;
  bool timings = false;
  bool pretty = false;
  bool stored_values = false;
  bool own_commit = false;
  // If this is not empty, it says why the server must refuse the whole request.
  std::string flaw = {};

  [[nodiscard]] std::string target() const;
  [[nodiscard]] bool has_write() const;
};

// `rng` chooses among the forms that mean the same, such as JSON and plain text.
api::Request encode_request(const DbRequest& request, Rng& rng);

}  // namespace lockstep::sim::generated
