#include "sim/clients/hrana/root_codec.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/base64.h"
#include "sim/clients/hrana/codec.h"

namespace lockstep::sim::hrana {
namespace {

namespace json = boost::json;

struct RootValue {
  json::value operator()(wire::Null) const { return nullptr; }
  json::value operator()(std::int64_t value) const { return value; }
  json::value operator()(double value) const { return value; }
  json::value operator()(const std::string& value) const { return json::string(value); }
  json::value operator()(const sql::Bytes& blob) const {
    std::string text;
    append_base64(text, blob.value);
    json::object object;
    object["base64"] = text;
    return object;
  }
};

json::value root_statement(const Statement& statement) {
  if (statement.arguments.empty()) return json::string(statement.sql);
  json::array positional;
  json::object named;
  for (const Argument& each : statement.arguments) {
    if (each.name.empty())
      positional.push_back(std::visit(RootValue{}, each.value));
    else
      named[each.name] = std::visit(RootValue{}, each.value);
  }
  json::object object;
  object["q"] = statement.sql;
  object["params"] = named.empty() ? json::value(positional) : json::value(named);
  return object;
}

// The value at a JSON pointer, or null.
const json::value& root_member(const json::value& parent, const char* pointer) {
  static const json::value kNull;
  boost::system::error_code error;
  const json::value* const found = parent.find_pointer(pointer, error);
  return found == nullptr ? kNull : *found;
}

std::string root_text(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : json::serialize(value);
}

// A value of the wrong form gives a literal that plain SQLite cannot have.
std::string root_literal(const json::value& cell) {
  if (cell.is_null()) return literal_of(wire::Null{});
  if (cell.is_double()) return literal_of(cell.get_double());
  if (cell.is_string())
    return literal_of(cell.get_string() == kReplacedText ? kInvalidText : root_text(cell));
  if (!cell.is_object()) return json::serialize(cell);
  std::string base64 = root_text(root_member(cell, "/base64"));
  base64.append((4 - base64.size() % 4) % 4, '=');
  const auto bytes = from_base64(base64);
  return bytes ? literal_of(sql::Bytes{*bytes}) : json::serialize(cell);
}

std::optional<Outcome> root_outcome(const json::value& result, const Options& options) {
  if (result.is_null()) return Outcome{};
  if (const json::value& code = root_member(result, "/code"); code.is_string()) {
    const json::value& extended = root_member(result, "/extended_code");
    if (!options.c_api && !extended.is_null()) return std::nullopt;
    return Outcome{.status = Outcome::Status::error,
                   .code = root_text(code),
                   .message = root_text(root_member(result, "/error")),
                   .extended_code = options.c_api ? root_text(extended) : ""};
  }
  const json::array* const columns = root_member(result, "/results/columns").if_array();
  const json::array* const rows = root_member(result, "/results/rows").if_array();
  if (columns == nullptr || rows == nullptr) return std::nullopt;
  Outcome outcome{.status = Outcome::Status::ok,
                  .affected = root_text(root_member(result, "/results/rows_written")),
                  .names = std::vector<std::string>()};
  for (const json::value& name : *columns) outcome.names->push_back(root_text(name));
  for (const json::value& row : *rows) {
    if (!row.is_array()) return std::nullopt;
    std::vector<std::string>& cells = outcome.rows.emplace_back();
    for (const json::value& cell : row.get_array()) cells.push_back(root_literal(cell));
  }
  return outcome;
}

}  // namespace

bool fits_root(const Call& call) {
  if (!call.baton.empty() || call.operations.size() != 2 || !call.closes()) return false;
  const Operation& first = call.operations.front();
  if (first.kind != Operation::Kind::execute && first.kind != Operation::Kind::batch) return false;
  for (std::size_t i = 0; i < first.steps.size(); ++i) {
    const std::optional<Condition>& condition = first.steps[i].condition;
    const bool is_chained =
        condition && condition->kind == Condition::Kind::ok && condition->step + 1 == i;
    if (!first.steps[i].wants_rows || (i > 0 && !is_chained)) return false;
  }
  return true;
}

api::Request encode_root_call(const Call& call) {
  json::array statements;
  for (const Step& step : call.operations.front().steps)
    statements.push_back(root_statement(step.statement));
  api::Request request = encode_call(call);
  request.target.replace(0, request.target.find('?'), "/");
  request.body = R"({"statements":)" + json::serialize(statements) + "}";
  return request;
}

Result<Reply> decode_root_reply(const Call& call, const api::Response& response) {
  if (response.status != 200) return decode_reply(call, response);
  boost::system::error_code error;
  const json::value body = json::parse(response.body, error);
  std::vector<Outcome> outcomes;
  for (std::size_t i = 0; body.is_array() && i < body.get_array().size(); ++i)
    if (auto outcome = root_outcome(body.get_array()[i], call.options))
      outcomes.push_back(std::move(*outcome));
  if (outcomes.size() != call.operations.front().steps.size())
    return fail(
        Errc::invalid,
        fmt::format("the response to POST / does not fit the request: {:.600}", response.body));
  Reply reply;
  reply.results.push_back(std::move(outcomes));
  reply.results.emplace_back(1, Outcome{.status = Outcome::Status::ok});
  return reply;
}

}  // namespace lockstep::sim::hrana
