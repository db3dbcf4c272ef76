#include "sim/features/client/conversions.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::sim::real_client {
namespace {

using ValueType = client::Value::Type;

struct ValueOfCell {
  client::Value operator()(wire::Null) const { return {}; }
  client::Value operator()(std::int64_t number) const {
    return {ValueType::integer, std::to_string(number)};
  }
  client::Value operator()(double number) const {
    const char* const infinity = number < 0 ? "-1e999" : "1e999";
    return {ValueType::real, std::isinf(number) ? infinity : fmt::format("{}", number)};
  }
  client::Value operator()(const std::string& text) const { return {ValueType::text, text}; }
  client::Value operator()(const sql::Bytes& blob) const { return {ValueType::blob, blob.value}; }
};

sql::Cell cell_of_value(const client::Value& value) {
  switch (value.type) {
    case ValueType::null:
      return wire::Null{};
    case ValueType::integer:
      return static_cast<std::int64_t>(std::strtoll(value.bytes.c_str(), nullptr, 10));
    case ValueType::real:
      return std::strtod(value.bytes.c_str(), nullptr);
    case ValueType::text:
      return value.bytes;
    case ValueType::blob:
      return sql::Bytes{value.bytes};
  }
  std::unreachable();
}

std::string_view or_null(const std::string& text) {
  return text.empty() ? std::string_view("null") : text;
}

hrana::Outcome seen_columns(const client::StatementResult& result) {
  hrana::Outcome seen{.status = hrana::Outcome::Status::ok};
  for (const client::Column& column : result.columns)
    seen.columns += fmt::format("{} {};", column.name, or_null(column.declared_type));
  return seen;
}

}  // namespace

// ClientSql lists named arguments in reverse order.
hrana::Statement with_positions(hrana::Statement statement) {
  auto& arguments = statement.arguments;
  if (arguments.empty() || arguments.front().name.empty()) return statement;
  std::ranges::reverse(arguments);
  for (hrana::Argument& each : arguments) each.name.clear();
  return statement;
}

client::Statement client_statement(const hrana::Statement& statement) {
  std::vector<client::Value> values;
  values.reserve(statement.arguments.size());
  for (const hrana::Argument& each : statement.arguments)
    values.push_back(std::visit(ValueOfCell{}, each.value));
  return client::Statement(statement.sql, values);
}

hrana::Outcome seen_result(client::StatementResult&& result) {
  hrana::Outcome seen = seen_columns(result);
  for (client::Row row; result.rows.next(row).value();) {
    std::vector<std::string>& cells = seen.rows.emplace_back();
    for (const client::Value& value : row) cells.push_back(hrana::literal_of(cell_of_value(value)));
  }
  seen.affected = std::to_string(result.changes);
  return seen;
}

hrana::Outcome seen_description(const client::StatementResult& description) {
  hrana::Outcome seen = seen_columns(description);
  for (const std::string& name : description.parameters)
    seen.columns += fmt::format(" parameter {};", or_null(name));
  seen.columns +=
      fmt::format(" explain {}; read-only {}", description.is_explain, description.is_read_only);
  for (const client::Column& column : description.columns)
    seen.origins += fmt::format("{}.{}.{};", or_null(column.database), or_null(column.table),
                                or_null(column.origin));
  return seen;
}

hrana::Outcome seen_error(const client::Outcome& outcome) {
  hrana::Outcome seen{.status = hrana::Outcome::Status::error,
                      .code = outcome.code.text(),
                      .message = outcome.message};
  if (outcome.has_lost_objects)
    seen.message.resize(seen.message.rfind(". The connection lost its"));
  if (outcome.extended_code != 0) seen.extended_code = std::to_string(outcome.extended_code);
  return seen;
}

}  // namespace lockstep::sim::real_client
