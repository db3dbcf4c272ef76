#include "sim/clients/interactive/hrana_messages.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <string_view>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/hrana/codec.h"

namespace lockstep::sim {
namespace {

namespace json = boost::json;

// The accessors below return null, or an empty value, where the document has something else.
const json::value& member_at(const json::value& root, std::string_view pointer) {
  static const json::value kNull;
  boost::system::error_code error;
  const json::value* const found = root.find_pointer(pointer, error);
  return found == nullptr ? kNull : *found;
}

std::string string_at(const json::value& root, std::string_view pointer) {
  const json::string* const found = member_at(root, pointer).if_string();
  return found == nullptr ? std::string() : std::string(*found);
}

const json::array& array_at(const json::value& root, std::string_view pointer) {
  static const json::array kEmpty;
  const json::array* const found = member_at(root, pointer).if_array();
  return found == nullptr ? kEmpty : *found;
}

HranaError hrana_error(const json::value& error) {
  return {.code = string_at(error, "/code"), .message = string_at(error, "/message")};
}

}  // namespace

api::Request hrana_request(const std::string& baton, std::span<const std::string> statements,
                           bool closes) {
  using hrana::Operation;
  Operation batch{.kind = Operation::Kind::batch};
  for (std::size_t i = 0; i < statements.size(); ++i) {
    batch.steps.push_back({.statement = {.sql = statements[i]}});
    if (i > 0) batch.steps.back().condition = hrana::Condition{.step = i - 1};
  }
  hrana::Call call{.baton = baton, .operations = {std::move(batch)}};
  if (closes) call.operations.push_back({.kind = Operation::Kind::close});
  return hrana::encode_call(call);
}

Result<HranaReply> read_hrana_reply(const api::Response& response) {
  const auto malformed = [&response] {
    return fail(Errc::invalid, fmt::format("expected a Hrana response, got HTTP {} {:.300}",
                                           response.status, response.body));
  };
  boost::system::error_code error;
  const json::value body = json::parse(response.body, error);
  if (error) return malformed();
  if (response.status != 200) return HranaReply{.error = hrana_error(body)};
  HranaReply reply{.baton = string_at(body, "/baton")};
  const json::array& results = array_at(body, "/results/0/response/result/step_results");
  const json::array& errors = array_at(body, "/results/0/response/result/step_errors");
  if (results.empty() || results.size() != errors.size()) return malformed();
  for (std::size_t i = 0; i < results.size(); ++i) {
    const bool is_skipped = results[i].is_null() && errors[i].is_null();
    // After a step with an unknown outcome, the later ones may have run too.
    if (reply.error && reply.error->code == "OUTCOME_UNKNOWN" &&
        hrana_error(errors[i]).code == reply.error->code)
      continue;
    if (is_skipped != reply.error.has_value()) return malformed();
    if (!errors[i].is_null()) reply.error = hrana_error(errors[i]);
    if (reply.error) continue;
    std::vector<std::int64_t>& column = reply.results.emplace_back();
    for (const json::value& row : array_at(results[i], "/rows")) {
      const auto cell = to_integer(string_at(row, "/0/value"));
      if (!cell) return malformed();
      column.push_back(*cell);
    }
  }
  return reply;
}

}  // namespace lockstep::sim
