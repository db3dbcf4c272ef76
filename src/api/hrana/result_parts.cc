#include "api/hrana/result_parts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/hrana/part_renderer.h"
#include "api/hrana/response_budget.h"
#include "api/hrana/results.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/no_memory.h"

namespace lockstep::api::hrana {

void ResultParts::send_parts_to(std::shared_ptr<Outlet> outlet,
                                std::shared_ptr<const Headers> common_headers) {
  outlet_ = std::move(outlet);
  common_headers_ = std::move(common_headers);
}

// A result that needs the memory budget, or that fails here, is left to the pipeline. Of
// the others only the first row stays, which shows that there were rows.
void ResultParts::offer_outcome(sql::StatementOutcome& outcome) {
  auto* const rows = std::get_if<sql::Rows>(&outcome.result.outcome);
  if (rows == nullptr || ResponseBudget::counts(weight_of(outcome))) return;
  if (if_there_is_memory([&] { rendered_ = render_result(outcome, format_); }) && rendered_)
    rows->cells.resize(std::min(rows->cells.size(), rows->columns.size()));
}

bool ResultParts::take(const sql::CommandResult& part, bool goes_on, bool may_send) {
  CHECK(goes_on && may_send && part.statements.size() == 1);
  const auto& rows = std::get<sql::Rows>(part.statements.front().outcome);
  for (PartRenderer renderer(rows, format_.has_exact_text); !renderer.at_end();) {
    std::string piece;
    lacked_memory_ = !if_there_is_memory([&] { piece = renderer.next_piece(); });
    if (lacked_memory_) return false;
    if (!std::exchange(has_sent_, true)) {
      outlet_->begin({.status = 200,
                      .headers = {{"Content-Type", "application/x-ndjson"}},
                      .body = {},
                      .common = common_headers_});
      if (LOCKSTEP_BUG(streamed_part_dropped)) return true;
    }
    if (!outlet_->put(std::move(piece))) return false;
  }
  return true;
}

}  // namespace lockstep::api::hrana
