#include "shell/sql/framed_request.h"

namespace lockstep::shell {

void FramedRequest::add(Role role, const std::string& sql) {
  batch_.statements.push_back(json_string(sql));
  roles_.push_back(role);
}

Status FramedRequest::send(Session& session, Results& results) {
  results_ = &results;
  return session.send(batch_, *this);
}

void FramedRequest::begin_rows(const Json& columns) {
  if (role() == Role::shown) results_->begin_rows(columns);
}

void FramedRequest::row(const Json& cells) {
  if (role() == Role::shown) results_->row(cells);
  if (role() != Role::counters || cells.items.size() != client::kCounterNames.size()) return;
  const auto at = [&](std::size_t i) {
    return client::integer_of(cells.items[i].text).value_or(0);
  };
  counters_ = {at(0), at(1), at(2)};
}

Status FramedRequest::statement(const Json& result) {
  const Role current = role();
  const std::string_view error = result.text_of("error");
  ++next_;
  if (current == Role::shown) {
    has_shown_failed_ = has_shown_failed_ || !error.empty();
    if (!has_shown_failed_) ++shown_succeeded_;
    if (const auto rowid = client::integer_of(result.text_of("last_insert_id"))) rowid_ = rowid;
    return results_->statement(result);
  }
  if (current != Role::required || error.empty()) return {};
  has_required_failed_ = true;
  return fail(Errc::refused, std::string(error));
}

bool FramedRequest::wants_blob_arrays(bool usual) const {
  return results_->wants_blob_arrays(usual);
}

}  // namespace lockstep::shell
