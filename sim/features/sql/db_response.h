// Compares the JSON of a response from /db/ with the results of plain SQLite. It follows "Values in
// results" in docs/reference/http-api.md, and does not use the server's renderer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "sim/features/sql/db_request.h"
#include "sql/result.h"

namespace lockstep::sim::generated {

// Stands for a counter that another workload has left. It matches any integer.
inline constexpr std::int64_t kUnknownCounter = -987'654'321;

struct ResponseDifference {
  std::string text = {};   // It is empty if the response is right.
  std::size_t result = 0;  // The position of the first result that differs.
};

// The results before `first` are not compared. Precondition: `body` is a JSON object.
ResponseDifference compare_response(const DbRequest& request, std::string_view body,
                                    const sql::CommandResult& expected, std::size_t first = 0);

// Whether this error of a whole request comes from running its statements.
bool is_error_of_statements(std::string_view error);

}  // namespace lockstep::sim::generated
