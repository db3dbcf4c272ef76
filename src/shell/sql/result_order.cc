#include "shell/sql/result_order.h"

#include <algorithm>
#include <filesystem>

namespace lockstep::shell {

void ResultOrder::note_statement(const Output& output) {
  is_redirected_inside_ = output.redirections() != redirections_;
}

void ResultOrder::reserve(Session& session, std::size_t statement) {
  slots_.push_back(
      {statement, session.output.reserve(), session.settings.look, session.settings.blob_array});
}

bool ResultOrder::is_captured(const Output& output) const {
  if (is_redirected_inside_ || output.redirections() == redirections_ || output.path().empty())
    return false;
  // An .output /dev/null must not swallow the rows of an export.
  std::error_code ignored;
  return !began_in_file_ || std::filesystem::is_regular_file(output.path(), ignored);
}

const ResultOrder::Slot* ResultOrder::find(std::size_t statement) const {
  const auto found = std::ranges::lower_bound(slots_, statement, {}, &Slot::statement);
  return found != slots_.end() ? &*found : nullptr;
}

}  // namespace lockstep::shell
