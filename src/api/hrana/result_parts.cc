#include "api/hrana/result_parts.h"

#include <string>
#include <utility>

#include "api/hrana/results.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/no_memory.h"

namespace lockstep::api::hrana {

ResultParts::ResultParts(std::shared_ptr<Outlet> outlet,
                         std::shared_ptr<const Headers> common_headers, bool has_exact_text)
    : outlet_(std::move(outlet)),
      common_headers_(std::move(common_headers)),
      has_exact_text_(has_exact_text) {}

bool ResultParts::take(const sql::CommandResult& part, bool goes_on, bool may_send) {
  CHECK(goes_on && may_send && part.statements.size() == 1);
  const auto& rows = std::get<sql::Rows>(part.statements.front().outcome);
  std::string line;
  lacked_memory_ = !if_there_is_memory([&] { line = render_part(rows, has_exact_text_); });
  if (lacked_memory_) return false;
  if (!std::exchange(has_sent_, true)) {
    outlet_->begin({.status = 200,
                    .headers = {{"Content-Type", "application/x-ndjson"}},
                    .body = {},
                    .common = common_headers_});
    if (LOCKSTEP_BUG(streamed_part_dropped)) return true;
  }
  return outlet_->put(std::move(line));
}

}  // namespace lockstep::api::hrana
