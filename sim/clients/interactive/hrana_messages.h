// The client side of Hrana over HTTP, as far as the workloads need it. It shares no code with the
// server.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "api/handler.h"
#include "base/result.h"

namespace lockstep::sim {

// One batch, in which each statement runs only if the previous one has succeeded. An empty baton
// opens a stream.
api::Request hrana_request(const std::string& baton, std::span<const std::string> statements,
                           bool closes);

struct HranaError {
  std::string code;
  std::string message;
};

struct HranaReply {
  std::string baton = {};
  // For each statement that succeeded, the first column of its rows.
  std::vector<std::vector<std::int64_t>> results = {};
  // Of the next statement. If the status is not 200, of the whole request.
  std::optional<HranaError> error = {};
};

// Errc::invalid: this is not a response to hrana_request().
Result<HranaReply> read_hrana_reply(const api::Response& response);

}  // namespace lockstep::sim
