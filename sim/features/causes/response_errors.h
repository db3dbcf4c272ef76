// Finds the errors in a response to SQL that need a cause, and gives each its kind. Errors that
// plain SQLite would give too, conflicts, timeouts of transactions and the refusals of invalid
// requests are left out, because their oracles have exact rules.
#pragma once

#include <string_view>
#include <vector>

#include "api/http/message.h"
#include "sim/features/causes/error_table.h"

namespace lockstep::sim {

struct ResponseError {
  ErrorKind kind;
  std::string_view message;  // A part of the response's body, with the escapes of JSON.
};

// Returns the first error of each kind, in the order of the body.
[[nodiscard]] std::vector<ResponseError> errors_in(const api::Response& response);

// Returns the value of the first string member that begins with `opening`, such as `"baton":"`, or
// "". Within a JSON string the quotes would be escaped, so data is never taken for a member.
[[nodiscard]] std::string_view string_member(std::string_view json, std::string_view opening);

}  // namespace lockstep::sim
