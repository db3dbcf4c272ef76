// The arguments and results of a request, as a report shows them. Values are SQL literals, so NULL,
// 5, 5.0, '5' and x'35' all differ. Only the results of /db/ stay the JSON that the client got. A
// text that is cut short ends in "...".
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "wire/command.h"

namespace lockstep::sim {

// Which of a request's statements a report shows.
struct StatementPosition {
  std::size_t index = 0;  // Of the statement, or for Hrana of the request in the pipeline.
  std::size_t step = 0;   // In a batch.
  bool is_last = true;
  bool wants_rows = true;
};

// Drivers send BEGIN and PRAGMAs together with the application's next statement.
bool is_preamble(std::string_view sql);

std::string parameters_text(std::span<const wire::Parameter> parameters, std::size_t limit);

struct ShownHranaStatement {
  StatementPosition position = {};
  std::string arguments = {};
};
// Finds the first statement of a request's body that is no preamble, or else the last one.
ShownHranaStatement shown_hrana_statement(std::string_view body);

struct ShownRows {
  std::string text = {};  // "no rows" for an empty result, and "" if the statement has no result.
  bool has_rows = false;  // For /db/, this covers all statements.
};
// Each takes the body of a response.
ShownRows shown_hrana_rows(std::string_view body, StatementPosition position);
ShownRows shown_db_rows(std::string_view body, StatementPosition position);

}  // namespace lockstep::sim
